package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on a {@link LentNames} with one name. */
public class LentNamesOperations {
  private static final long PARENT = 2;

  private final LentNames.Place place = new LentNames.Place(PARENT, ByteString.copyFromUtf8("d"));
  private final LentNames.Name name = new LentNames.Name(place, 7);
  private final LentNames lent = new LentNames(0);

  @Operation
  public void pass() {
    lent.onPassed(name.inode(), LentNames.LENT_NS);
  }

  /** Gets the name once a path has gone through it. */
  @Operation
  public boolean lend() {
    return lent.tryLend(1, name, LentNames.LENT_NS);
  }

  @Operation
  public int names() {
    return lent.in(PARENT, LentNames.LENT_NS).size();
  }

  @Operation
  public void remove() {
    lent.onRemoved(place);
  }
}
