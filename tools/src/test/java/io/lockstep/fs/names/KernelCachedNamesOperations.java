package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on a {@link KernelCachedNames} with one name. */
public class KernelCachedNamesOperations {
  private static final long PARENT = 2;

  private final KernelCachedNames.Place place =
      new KernelCachedNames.Place(PARENT, ByteString.copyFromUtf8("d"));
  private final KernelCachedNames.Name name = new KernelCachedNames.Name(place, 7);
  private final KernelCachedNames lent = new KernelCachedNames(0);

  @Operation
  public void pass() {
    lent.onPassed(name.inode(), KernelCachedNames.LENT_NS);
  }

  /** Gets the name once a path has gone through it. */
  @Operation
  public boolean lend() {
    return lent.tryLend(1, name, KernelCachedNames.LENT_NS);
  }

  @Operation
  public int names() {
    return lent.in(PARENT, KernelCachedNames.LENT_NS).size();
  }

  @Operation
  public void remove() {
    lent.onRemoved(place);
  }
}
