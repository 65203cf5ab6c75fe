package io.lockstep.simulation.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.CellWork;
import io.lockstep.simulation.work.NewFileWork;
import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.message.ReportMember;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The checkers must learn of each moment in which a set has no running member in step. */
class FallenSetTest {
  @Test
  void fallThatEndsWithinMillisecondsIsSeen() {
    try (Cluster cluster = new Cluster(1, 3, 1, Variants.production())) {
      cluster.start();
      cluster.await("a mount", 5, cluster.mounts().get(0)::isMounted);
      watchFalls(new Run(cluster, Variants.production(), new Chance(1), 3));
      long beganNs = cluster.time().nowNs();
      List<String> notes = new ArrayList<>();
      cluster.time().tell(notes::add);
      List<StorageNode> killed = cluster.storages().subList(0, 2);

      killed.forEach(node -> node.kill(true));
      report(cluster, cluster.storages().get(2));
      cluster.await("the set to fall", 1, () -> !stands(cluster));
      killed.forEach(StorageNode::start);
      cluster.await("the set to reopen", 1, () -> stands(cluster));

      assertThat(cluster.time().nowNs() - beganNs).isLessThan(Faults.LOOK_NS);
      assertThat(notes).anyMatch(note -> note.contains("no member in step is left running"));
    }
  }

  @Test
  void fallExcusesOnlyTheFilesInThatSet() {
    try (Cluster cluster = new Cluster(1, 2, 1, Variants.production().withTinySets())) {
      cluster.start(1);
      Run run = new Run(cluster, Variants.production(), new Chance(1), 1);
      History history = run.history();
      new NewFileWork.Board(idlePool(run)).prepare();
      watchFalls(run);
      List<FileModel> files =
          List.of(history.newFile(CellWork.name(0)), history.newFile(CellWork.name(1)));
      for (FileModel file : files) {
        file.begin(FileModel.Kind.WRITE, 0, 1);
        file.onFlushed();
      }

      cluster.members(cluster.masters().config()).get(0).kill(true);
      files.forEach(file -> file.onRead(new byte[0]));

      assertThat(history.violations()).map(Violation::object).containsExactly(CellWork.name(1));
    }
  }

  private static void watchFalls(Run run) {
    new FaultRounds(run, idlePool(run), Set.of()).disturb();
  }

  private static ApplicationPool idlePool(Run run) {
    return new ApplicationPool(run, new ApplicationPool.Load(0, 1, 0));
  }

  private static boolean stands(Cluster cluster) {
    return !cluster.inStep(cluster.masters().config()).isEmpty();
  }

  private static void report(Cluster cluster, StorageNode node) {
    SetConfig set = cluster.masters().config();
    Member member = set.memberOn(node.id());
    ReportMember.Builder report =
        ReportMember.newBuilder()
            .setSet(set.set())
            .setEpoch(set.epoch())
            .setMember(member.id())
            .setIncarnation(member.incarnation())
            .setCode(ErrorCode.IO_ERROR.number());
    MountNode mount = cluster.mounts().get(0);
    mount.call(
        Request.newBuilder().setReportMember(report).build(),
        Faults.LOOK_NS,
        (reply, payload) -> {});
  }
}
