package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that changes written behind close no circle of waits (P18). */
class BehindWaitsTest extends BehindCase {
  @Test
  void queueThatMeetsANewMasterDoesNotProlongItsGracePeriod() {
    assertThat(nsUntilANewMasterServes(false)).isLessThan(3 * SECOND_NS);
  }

  @Test
  void reportingOnlyBehindTheQueueIsCaught() {
    assertThat(nsUntilANewMasterServes(true)).isGreaterThan(Times.DEFAULT.graceNs());
  }

  private long nsUntilANewMasterServes(boolean reportsBehindTheQueue) {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("file"));
    long startNs = cluster.time().nowNs();
    if (reportsBehindTheQueue) {
      holdsOnlyTheWriter = true;
      holding.add(BodyCase.RECLAIM_LEASES);
    }
    restartMaster();
    cluster.await("the queue", 30, () -> first.vfs().counters().get("batches_waiting") == 0);
    letGo();
    run(second, () -> assertThat(read(second, "file")).isEqualTo("file"));
    return cluster.time().nowNs() - startNs;
  }

  @Test
  void mountsRenameIntoEachOthersDirectories() {
    start(BehindRules.PRODUCTION);
    assertThat(renamesDoneInASecond()).containsExactly(ErrorCode.OK, ErrorCode.OK);
  }

  @Test
  void recallThatWaitsForAnOwnRenameIsCaught() {
    start(BehindRules.PRODUCTION);
    batchesWaitFor = BodyCase.RENAME_ENTRY;
    assertThat(renamesDoneInASecond()).isEmpty();
  }

  private List<ErrorCode> renamesDoneInASecond() {
    long[] theirs = new long[1];
    run(second, () -> theirs[0] = makeDelegated(second, "e"));
    return doneInASecond(
        () -> first.vfs().rename(ROOT, directory, name("link0"), theirs[0], name("x")),
        () -> second.vfs().rename(ROOT, theirs[0], name("link0"), directory, name("x")));
  }

  /** Otherwise a slow member would end the session of a healthy mount. */
  @Test
  void recallOfADirectoryWaitsForNoBytes() {
    start(BehindRules.PRODUCTION);
    assertThat(listWhileBytesAreLate()).containsExactly(ErrorCode.OK, ErrorCode.OK);
  }

  @Test
  void recallThatWaitsForBytesIsCaught() {
    start(BehindRules.PRODUCTION);
    batchesWaitFor = BodyCase.WRITE_OBJECT;
    assertThat(listWhileBytesAreLate()).as("only the write is done").containsExactly(ErrorCode.OK);
  }

  private List<ErrorCode> listWhileBytesAreLate() {
    holding.add(BodyCase.WRITE_OBJECT);
    run(first, () -> write("earlier"));
    cluster.await("the bytes to leave", 1, () -> !held.isEmpty());
    return doneInASecond(
        () -> write("file"), () -> assertThat(list(second, directory)).contains("file"));
  }

  private List<ErrorCode> doneInASecond(Applications.Task ofFirst, Applications.Task ofSecond) {
    int before = applications.codes().size();
    applications.on(first, ofFirst);
    applications.on(second, ofSecond);
    pass(1);
    return applications.codes().stream().skip(before).toList();
  }

  /**
   * The grant is from before a restart of all members, and the new configuration has overtaken it.
   */
  @Test
  void newFileWhoseLeaseIsBrokenAsksForAnother() {
    start(BehindRules.PRODUCTION);
    cluster.storages().forEach(node -> node.kill(true));
    cluster.storages().forEach(StorageNode::start);
    pass(5);
    run(first, () -> directory = makeDelegated(first, "later"));
    int[] broken = {0};
    tamperReply =
        reply -> {
          if (!reply.hasApplyChanges()) {
            return reply;
          }
          Reply.Builder late = reply.toBuilder();
          late.getApplyChangesBuilder()
              .getFileLeasesBuilderList()
              .forEach(lease -> lease.getGrantBuilder().setEpoch(1));
          broken[0] += late.getApplyChanges().getFileLeasesCount();
          return late.build();
        };
    run(first, () -> write("new"));
    pass(1);

    assertThat(broken[0]).isEqualTo(1);
    run(second, () -> assertThat(read(second, "new")).isEqualTo("new"));
  }
}
