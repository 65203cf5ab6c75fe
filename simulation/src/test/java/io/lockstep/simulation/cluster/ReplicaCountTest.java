package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Changes the number of replicas (P25), the zones and drains in a simulated cluster. */
class ReplicaCountTest {
  private static final long SECOND_NS = 1_000_000_000L;

  private final List<Runnable> held = new ArrayList<>();
  private Predicate<Request> holding = request -> false;
  private PlacementRules rules = PlacementRules.PRODUCTION;
  private Cluster cluster;
  private Applications applications;
  private MountNode mount;

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void oneReplicaBecomesThreeThroughFaultsAndOutlivesItsDisk() {
    start(3, 1);
    StorageNode first = members().get(0);
    ok(
        Request.newBuilder()
            .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume("volume").setName("s")));
    holding = Request::hasReportHealed;
    ok(replicas(3));
    assertThat(write("two")).as("a write while it grows").isEqualTo(ErrorCode.OK);
    assertThat(ask(cloning()).getMessage()).contains("still gaining replicas");
    cluster.await("three members", 20, () -> members().size() == 3);
    first.kill(true);
    first.start();
    restartMaster();
    assertThat(write("six")).isEqualTo(ErrorCode.OK);
    holding = request -> false;
    held.forEach(Runnable::run);
    awaitMembers(3);
    ok(cloning());
    pass(3);

    first.kill(true);
    assertThat(read(".snapshots", "s", "file")).isEqualTo("one");
    assertThat(read("file")).isEqualTo("six");
    assertThat(write("ten")).isEqualTo(ErrorCode.OK);
    cluster.inStep(set()).get(0).kill(true);
    pass(5);
    assertThat(write("end")).as("a write to one of three").isNotEqualTo(ErrorCode.OK);
  }

  @Test
  void minimumThatRisesAtOnceIsCaught() {
    rules = raising(true);
    assertThatThrownBy(this::oneReplicaBecomesThreeThroughFaultsAndOutlivesItsDisk)
        .hasMessageContaining("while it grows");
  }

  @Test
  void minimumThatNeverRisesIsCaught() {
    rules = raising(false);
    assertThatThrownBy(this::oneReplicaBecomesThreeThroughFaultsAndOutlivesItsDisk)
        .hasMessageContaining("one of three");
  }

  private static PlacementRules raising(boolean raises) {
    return new PlacementRules() {
      @Override
      public boolean raisesMinimum(int inStep, int replicas) {
        return raises;
      }
    };
  }

  @Test
  void lastReplicaIsOneThatRunsAndHasMissedNothing() {
    start(3, 3);
    List<StorageNode> all = members();
    all.get(0).kill(true);
    assertThat(write("two")).isEqualTo(ErrorCode.OK);
    all.get(1).kill(true);
    holding = Request::hasReportHealed;
    all.get(0).start();
    ok(replicas(1));
    awaitMembers(1);
    assertThat(members()).containsExactly(all.get(2));
    assertThat(read("file")).isEqualTo("two");
    assertThat(write("six")).isEqualTo(ErrorCode.OK);
  }

  @Test
  void restoredVolumeKeepsTheReplicasThatItHasGained() {
    start(3, 1);
    long backup = cluster.masters().leader().log().appliedIndex();
    ok(replicas(3));
    awaitMembers(3);
    mount.fibers().start(mount.host(), "unmount", mount::unmount);
    pass(3);
    cluster.masters().restore(backup, new Restoring(0, cluster.time().nowNs()));
    pass(20);
    assertThat(cluster.inStep(set())).as("after the restore").hasSize(3);
    assertThat(cluster.masters().volume().getMinReplicas()).isEqualTo(2);
  }

  /** Heal makes no file for an empty object. That must not pass for a file that a disk has lost. */
  @Test
  void fileThatWasEmptiedAndMovedAfterTheBackupIsEmpty() {
    start(2, 1);
    pass(3);
    long backup = cluster.masters().leader().log().appliedIndex();
    applications.on(
        mount,
        () ->
            mount
                .vfs()
                .setAttributes(
                    Caller.getDefaultInstance(),
                    Applications.open(mount).attributes().getInode(),
                    new AttributeChange().size(0)));
    pass(3);
    StorageNode first = members().get(0);
    ok(
        Request.newBuilder()
            .setRetireDaemon(RetireDaemon.newBuilder().setDaemon(Convert.message(first.id()))));
    cluster.await("the move", 30, () -> !members().contains(first));
    mount.fibers().start(mount.host(), "unmount", mount::unmount);
    pass(3);

    cluster.masters().restore(backup, new Restoring(0, cluster.time().nowNs()));
    pass(20);

    ListSetInodes.Builder files = ListSetInodes.newBuilder().setSet(set().set()).setEntriesMax(10);
    assertThat(ask(Request.newBuilder().setListSetInodes(files)).getListSetInodes().getRowsList())
        .map(row -> row.getAttributes().getSize())
        .containsExactly(0L);
  }

  @Test
  void restoreThatDeletesReplicasIsCaught() {
    rules =
        new PlacementRules() {
          @Override
          public boolean keepsReplicasAfterRestore() {
            return false;
          }
        };
    assertThatThrownBy(this::restoredVolumeKeepsTheReplicasThatItHasGained)
        .hasMessageContaining("after the restore");
  }

  @Test
  void ordersThatCannotBeMetAreRefusedAndADrainIsTakenBack() {
    start(2, 2);
    assertThat(ask(replicas(3)).getMessage()).contains("cannot have 3 replicas", "machine");
    assertThat(ask(replicas(-1)).getMessage()).contains("1 to 7");
    ByteString daemon = Convert.message(members().get(0).id());
    RetireDaemon.Builder drain = RetireDaemon.newBuilder().setDaemon(daemon);
    assertThat(ask(Request.newBuilder().setRetireDaemon(drain)).getMessage())
        .contains("cannot be emptied");
    ok(Request.newBuilder().setRetireDaemon(drain.setForce(true)));
    assertThat(daemons()).anyMatch(DaemonRow::getRetiring);
    ok(
        Request.newBuilder()
            .setConfigureDaemon(ConfigureDaemon.newBuilder().setDaemon(daemon).setStay(true)));
    assertThat(daemons()).noneMatch(DaemonRow::getRetiring);
  }

  @Test
  void assignedZonesOutliveRestartsAndMoveAReplica() {
    start(3, 2);
    List<StorageNode> east = members();
    for (StorageNode node : cluster.storages()) {
      ok(
          Request.newBuilder()
              .setConfigureDaemon(
                  ConfigureDaemon.newBuilder()
                      .setDaemon(Convert.message(node.id()))
                      .setZone(east.contains(node) ? "east" : "west")));
    }
    east.get(0).kill(false);
    east.get(0).start();
    restartMaster();
    cluster.await("the move", 30, () -> !members().containsAll(east));
    assertThat(daemons())
        .extracting(DaemonRow::getZone)
        .containsExactlyInAnyOrder("east", "east", "west");
    assertThat(read("file")).isEqualTo("one");
  }

  private void start(int daemons, int replicas) {
    Variants variants =
        Variants.production()
            .with(
                new ControllerRules() {
                  @Override
                  public PlacementRules placement() {
                    return rules;
                  }
                });
    variants.withPeers((role, peers) -> address -> delaying(peers.peer(address)));
    cluster = new Cluster(1, daemons, 1, variants);
    cluster.start(replicas);
    applications = new Applications(cluster);
    mount = cluster.mounts().get(0);
    assertThat(write("one")).isEqualTo(ErrorCode.OK);
    pass(2);
  }

  private Peer delaying(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      Runnable call = () -> peer.call(request, payload, timeoutNs, onReply);
      if (holding.test(request)) {
        held.add(call);
      } else {
        call.run();
      }
    };
  }

  private void restartMaster() {
    cluster.masters().nodes().get(0).host().crash();
    cluster.masters().nodes().get(0).start();
    pass(8);
  }

  private SetConfig set() {
    return cluster.masters().config();
  }

  private List<StorageNode> members() {
    return cluster.members(set());
  }

  private void awaitMembers(int count) {
    cluster.await(
        count + " members",
        60,
        () -> set().members().size() == count && cluster.inStep(set()).size() == count);
  }

  private List<DaemonRow> daemons() {
    return ask(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()))
        .getClusterStatus()
        .getDaemonsList();
  }

  private static Request.Builder replicas(int count) {
    return Request.newBuilder()
        .setChangeVolume(ChangeVolume.newBuilder().setName("volume").setReplicas(count));
  }

  private static Request.Builder cloning() {
    return Request.newBuilder()
        .setCloneSnapshot(
            CloneSnapshot.newBuilder()
                .setVolume("volume")
                .setName("s")
                .setNewVolume("clone")
                .setRequestId(1));
  }

  private void ok(Request.Builder request) {
    assertThat(ask(request)).matches(Replies::isOk);
  }

  private Reply ask(Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(), request.build(), reply -> answer.complete(reply));
    cluster.await("an answer", 5, answer::isDone);
    return answer.join();
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }

  private ErrorCode run(Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  private ErrorCode write(String text) {
    return run(() -> {
      long handle = Applications.open(mount).handle();
      Applications.write(mount, handle, text);
      mount.vfs().files().fsync(handle, false);
      mount.vfs().files().release(handle);
    });
  }

  private String read(String... path) {
    StringBuilder text = new StringBuilder();
    ErrorCode code =
        run(() -> {
          long inode = mount.vfs().options().root();
          for (String part : path) {
            inode = mount.vfs().lookup(inode, ByteString.copyFromUtf8(part)).getInode();
          }
          long handle = mount.vfs().files().open(Caller.getDefaultInstance(), inode, OpenMode.READ);
          text.append(Applications.read(mount, handle));
          mount.vfs().files().release(handle);
        });
    assertThat(code).isEqualTo(ErrorCode.OK);
    return text.toString();
  }
}
