package io.lockstep.replication.pages;

import io.lockstep.core.Clock;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jetbrains.lincheck.datastructures.Operation;

/** One file. It is never short after a change, so that the writes under way alone count. */
public class KernelSizesOperations {
  private static final long NODE = 1;

  private final AtomicLong nowNs = new AtomicLong();
  private final KernelSizes sizes =
      new KernelSizes(
          new Clock() {
            @Override
            public long nowNs() {
              return nowNs.addAndGet(1L << 40);
            }

            @Override
            public long wallTimeNs() {
              return 0;
            }
          },
          Set::of);

  public KernelSizesOperations() {
    // A size that is news would always be ignored.
    sizes.told(NODE, 1);
    sizes.writeBegins(NODE, 0);
  }

  @Operation
  public void writeBegins() {
    sizes.writeBegins(NODE, 0);
  }

  @Operation
  public void writeEnded() {
    sizes.writeEnded(NODE, 0);
  }

  @Operation
  public boolean mayIgnore() {
    return sizes.mayIgnore(NODE, 1, Long.MAX_VALUE);
  }
}
