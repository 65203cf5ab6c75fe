package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Owner;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests when the mount knows the owner against which the kernel has checked a change. */
class KernelOwnersTest implements KernelOwners.Mount {
  private static final long NODE = 5;
  private static final int THREAD = 77;

  private final Set<Long> known = new HashSet<>();
  private final Set<Long> open = new HashSet<>();
  private final KernelOwners owners =
      new KernelOwners(new ReportedOwners(2, true, known::contains, open::contains), this);
  private Attributes file = Attributes.newBuilder().setUid(1).setNlink(2).build();
  private long pausedNs;

  @Override
  public Attributes attributes(long node) {
    return file;
  }

  @Override
  public boolean isOpenToWrite(long node) {
    return open.contains(node);
  }

  @Override
  public void dropAttributes(long node) {}

  @Override
  public void pause(long ns) {
    pausedNs += ns;
  }

  private void chownElsewhere() {
    owners.onTold(NODE, file);
    file = file.toBuilder().setUid(2).build();
  }

  private void ask(int thread) {
    owners.onAsked(thread, NODE, file);
  }

  /** -1 = not known. */
  private int checked(int thread, long node) throws Outcome {
    Owner owner = owners.checkedAgainst(thread, node);
    return owner == null ? -1 : owner.getUid();
  }

  @Test
  void newOwnerCountsForAThreadThatAskedTwiceAndForAllAfterAChange() throws Outcome {
    chownElsewhere();
    assertThat(checked(THREAD, NODE)).isEqualTo(1);
    ask(THREAD);
    assertThat(checked(THREAD, NODE)).isEqualTo(-1);
    ask(THREAD);
    assertThat(checked(THREAD, NODE)).isEqualTo(2);
    assertThat(checked(THREAD + 1, NODE)).isEqualTo(-1);
    owners.onSet(NODE, file);
    assertThat(checked(THREAD + 1, NODE)).isEqualTo(2);
  }

  @Test
  void answersThatTheKernelMayHaveIgnoredProveNothing() throws Outcome {
    chownElsewhere();
    open.add(NODE);
    ask(THREAD);
    ask(THREAD);
    assertThat(checked(THREAD, NODE)).as("a write").isEqualTo(-1);
    open.clear();
    ask(THREAD);
    ask(THREAD);
    owners.dropAttributes(NODE);
    assertThat(checked(THREAD, NODE)).as("a notice").isEqualTo(-1);
    ask(THREAD);
    ask(THREAD);
    file = file.toBuilder().setNlink(1).build();
    assertThat(checked(THREAD, NODE)).as("an unlink").isEqualTo(-1);
  }

  @Test
  void hiddenThreadsWaitInsteadOfAskingTwice() throws Outcome {
    chownElsewhere();
    ask(0);
    ask(0);
    assertThat(checked(0, NODE)).isEqualTo(-1);
    owners.beforeRetry(0, NODE);
    ask(0);
    assertThat(checked(0, NODE)).isEqualTo(2);
    assertThat(pausedNs).isPositive();
  }

  @Test
  void evictedNodeIsInDoubtIfTheKernelStillHasIt() throws Outcome {
    long evicted = NODE + ReportedOwners.PAGE_NODES;
    open.add(NODE);
    for (long page = 0; page < 9; page++) {
      owners.onTold(NODE + page * ReportedOwners.PAGE_NODES, file);
    }
    known.add(evicted);
    owners.onTold(evicted, file);
    owners.onTold(evicted + 1, file);
    assertThat(checked(THREAD, evicted)).isEqualTo(-1);
    assertThat(checked(THREAD, evicted + 1)).isEqualTo(1);
    assertThat(checked(THREAD, NODE)).as("open").isEqualTo(1);
  }
}
