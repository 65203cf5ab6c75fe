package io.lockstep.fs.names;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import org.jetbrains.lincheck.datastructures.LongGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/**
 * The operations that Lincheck runs on a {@link NameCache}. One name in one directory is looked up
 * under the lease that comes with the lookup, changed, and recalled.
 */
@Param(name = "lease", gen = LongGen.class, conf = "1:6")
public class NameCacheOperations {
  private static final ByteString NAME = ByteString.copyFromUtf8("name");
  private static final NamesGrant GRANT = NamesGrant.newBuilder().setAsked(true).build();
  private static final Attributes FILE =
      Attributes.newBuilder().setInode(2).setType(FileType.REGULAR).setNlink(1).build();

  private final NameCache cache = new NameCache(1 << 20);
  private final PendingLookup first = cache.ask(1, true, false);

  /** Returns the lease that a further question proposes. */
  @Operation
  public long ask() {
    return cache.ask(1, true, false).lease;
  }

  /** An operation of its own, because other threads may run between a question and its answer. */
  @Operation
  public void answer() {
    cache.onWalked(first, NAME, FILE, GRANT);
  }

  @Operation
  public void recall(@Param(name = "lease") long lease) {
    cache.onRecall(1, lease);
  }

  @Operation
  public void touch() {
    cache.onTouched(2);
  }

  @Operation
  public int entries() {
    return cache.entries();
  }
}
