package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.ROOT;
import static io.lockstep.simulation.cluster.BehindCase.SECOND_NS;
import static io.lockstep.simulation.cluster.BehindCase.name;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.growth.SetChoice;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.simulation.Mutants;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.VolumeRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests volumes of many replica sets (P22) in a simulated cluster with two mounts. */
@Tag("long")
class GrowthTest {
  /** The set of each file. A file holds its own name. */
  private final Map<String, Long> sets = new LinkedHashMap<>();

  private final List<Runnable> held = new ArrayList<>();
  private Predicate<Request> holding = request -> false;
  private Consumer<LogOperation.Builder> mutant = operation -> {};
  private Cluster cluster;
  private Applications applications;
  private MountNode first;
  private MountNode second;

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void mountThatWritesNamesBehindChangesItsSet() {
    Set<Long> named = new HashSet<>();
    mutant =
        mutant.andThen(operation ->
            operation
                .getMutation()
                .getApplyChanges()
                .getChangesList()
                .forEach(change -> named.add(change.getSet())));
    start(3, tiny());
    for (int i = 0; i < 40; i++) {
      write(first, "f" + i);
      pass(0.1);
    }
    assertAllReadable();
    assertThat(named).hasSizeGreaterThan(2);
  }

  @Test
  void fileInAnotherSetThanItsBytesIsCaught() {
    mutant =
        operation -> {
          if (operation.getMutation().hasApplyChanges()) {
            operation
                .getMutationBuilder()
                .getApplyChangesBuilder()
                .getChangesBuilderList()
                .forEach(ApplyChanges.Change.Builder::clearSet);
          }
        };
    assertThatThrownBy(this::mountThatWritesNamesBehindChangesItsSet)
        .hasMessageContaining("CORRUPT");
  }

  @Test
  void snapshotCoversASetThatIsPublishedDuringItsFreeze() {
    start(3, tiny());
    holding = Request::hasEnsureReplica;
    write(first, "a");
    write(first, "b");
    pass(2);
    write(first, "leased");
    holding = request -> request.hasReleaseLease() || request.hasReleaseLeases();
    CompletableFuture<Reply> snapshot = send(snapshot());
    pass(0.02);
    List<Runnable> ensures = held.subList(0, 3);
    ensures.forEach(Runnable::run);
    ensures.clear();
    pass(0.6);
    write(second, "late");
    assertThat(sets.get("late")).isNotEqualTo(sets.get("a"));
    assertThat(snapshot).isNotDone();
    letGo();
    await(snapshot);

    write(second, "late", "LATE");

    assertThat(read(first, ".snapshots", "s", "late")).as("in the snapshot").isEqualTo("late");
  }

  @Test
  void cutBesideANewSetIsCaught() {
    mutant =
        operation -> {
          if (operation.hasCutSnapshot()) {
            operation.getCutSnapshotBuilder().setAddedSets(SetChoice.SETS_MAX);
          }
        };
    assertThatThrownBy(this::snapshotCoversASetThatIsPublishedDuringItsFreeze)
        .hasMessageContaining("in the snapshot");
  }

  @Test
  void restoredMasterFindsNewerSets() {
    start(4, tiny());
    holding = Request::hasEnsureReplica;
    write(first, "old");
    pass(3);
    assertThat(volume("volume").getUnpublishedList()).hasSize(1);
    long backup = cluster.masters().leader().log().appliedIndex();
    letGo();
    fillSets();
    // Their incarnations then differ.
    for (int number : new int[] {1, 2, 2, 3, 3, 3}) {
      cluster.storages().get(number).kill(false);
      cluster.storages().get(number).start();
      pass(1);
    }

    restore(backup);

    List<String> found = new ArrayList<>();
    run(first, () -> found.addAll(BehindCase.list(first, find(first, "lost+found"))));
    sets.remove("old");
    assertThat(found.stream().map(file -> read(first, "lost+found", file)))
        .as("found files")
        .containsExactlyInAnyOrderElementsOf(sets.keySet());
    assertThat(cluster.masters().configs()).allMatch(set -> cluster.inStep(set).size() == 3);
  }

  @Test
  void forgettingNewerSetsIsCaught() {
    mutant =
        operation -> {
          if (operation.hasAdoptSet()) {
            operation.getAdoptSetBuilder().clearVolume();
          }
        };
    assertThatThrownBy(this::restoredMasterFindsNewerSets).hasMessageContaining("found files");
  }

  @Test
  void restoredMasterFindsASetThatHasLeftAllItsDaemons() {
    start(6, Variants.production());
    write(first, "old");
    pass(3);
    long backup = cluster.masters().leader().log().appliedIndex();
    List<StorageNode> former = holders("old");
    for (StorageNode node : former) {
      ask(
          Request.newBuilder()
              .setRetireDaemon(RetireDaemon.newBuilder().setDaemon(Convert.message(node.id()))));
    }
    pass(40);
    assertThat(holders("old")).doesNotContainAnyElementsOf(former);

    restore(backup);

    assertAllReadable();
  }

  @Test
  void restoredSetWaitsForItsNewestReplicaUntilThatIsGone() {
    start(5, Variants.production());
    write(first, "old");
    pass(3);
    long backup = cluster.masters().leader().log().appliedIndex();
    List<StorageNode> former = holders("old");
    List<StorageNode> outdated = former.subList(0, 2);
    outdated.forEach(node -> node.kill(false));
    pass(12);
    outdated.forEach(this::giveUp);
    pass(20);
    List<StorageNode> current = holders("old");
    assertThat(current).hasSize(3).doesNotContainAnyElementsOf(outdated);
    StorageNode newest = former.get(2);
    current.stream().filter(node -> node != newest).forEach(node -> node.kill(false));
    restore(backup);
    newest.kill(false);
    outdated.forEach(StorageNode::start);
    pass(20);
    assertThat(cluster.masters().config(sets.get("old")).epoch()).isZero();
    giveUp(newest);
    cluster.await("the set to open", 60, () -> cluster.masters().config(sets.get("old")).open());
    assertAllReadable();
  }

  private void giveUp(StorageNode node) {
    ask(
        Request.newBuilder()
            .setRetireDaemon(
                RetireDaemon.newBuilder()
                    .setDaemon(Convert.message(node.id()))
                    .setRetirement(Retirement.newBuilder().setGone(true))));
  }

  @Test
  void setThatIsAwayStopsOnlyItsFiles() {
    start(6, Variants.production());
    write(first, "away");
    write(second, "there");
    assertThat(holders("away")).doesNotContainAnyElementsOf(holders("there"));
    holders("away").forEach(node -> node.host().pause(60 * SECOND_NS));
    new Applications(cluster)
        .on(
            first,
            () -> {
              long handle = create(first, "away").handle();
              for (long mebibyte = 0; mebibyte < 80; mebibyte++) {
                first
                    .vfs()
                    .files()
                    .write(handle, mebibyte << 20, ByteBuffer.allocate(1 << 20), false);
              }
            });
    pass(4);
    long startNs = cluster.time().nowNs();

    write(first, "new");

    assertThat(cluster.time().nowNs() - startNs).isLessThan(SECOND_NS);
    assertThat(sets.get("new")).isEqualTo(sets.get("there"));
    pass(4);
    assertThat(replicas().filter(row -> row.getSet() == sets.get("new")))
        .isNotEmpty()
        .allMatch(row -> row.getDirty() == 0);
  }

  @Test
  void oneReportOfASilentDaemonCountsForAllItsSets() {
    start(3, tiny());
    fillSets();
    cluster.storages().get(0).host().pause(60 * SECOND_NS);
    write(first, "f0");
    pass(0.1);
    assertThat(cluster.masters().configs()).allMatch(set -> set.readers().size() == 2);
  }

  @Test
  void mountAsksForSetsOfWhichItWasNotTold() {
    start(
        3,
        tiny()
            .withPushes(push -> !push.hasSetConfig())
            .withPeers((role, peers) -> address -> withoutEpochs(peers.peer(address))));
    fillSets();
    ask(snapshot());
    assertThat(read(second, ".snapshots", "s", "f5")).isEqualTo("f5");
    assertAllReadable();
  }

  private static Peer withoutEpochs(Peer peer) {
    return (request, payload, timeoutNs, onReply) ->
        peer.call(
            request,
            payload,
            timeoutNs,
            (reply, bytes) -> {
              Reply.Builder heard = reply.toBuilder();
              if (reply.hasRenewSession()) {
                heard.getRenewSessionBuilder().clearEpochs();
              }
              onReply.onReply(heard.build(), bytes);
            });
  }

  @Test
  void newFilesLeaveAFullDisk() {
    start(4, Variants.production());
    write(first, "a");
    StorageNode full = holders("a").get(0);
    full.disk().leaveInodes(0);
    pass(3);
    write(first, "b");
    assertThat(holders("b")).hasSize(3).doesNotContain(full);
  }

  @Test
  void setsThatWereNeverPublishedLeaveNothing() {
    start(3, tiny());
    holding = Request::hasEnsureReplica;
    write(first, "a");
    cluster.await("a new set", 5, () -> !held.isEmpty());
    held.remove(0).run();
    pass(2);
    long unpublished = volume("volume").getUnpublished(0).getSet();
    assertThat(replicas().map(ReplicaRow::getSet)).contains(unpublished);
    holding = request -> false;
    cluster.masters().nodes().get(0).host().crash();
    cluster.masters().nodes().get(0).start();
    pass(8);

    assertThat(volume("volume").getUnpublishedList()).isEmpty();
    assertThat(replicas().map(ReplicaRow::getSet)).hasSize(6).doesNotContain(unpublished);
  }

  @Test
  void cloneRevertAndDeletionCoverAllSets() {
    start(5, tiny());
    fillSets();
    ask(snapshot());
    List.copyOf(sets.keySet()).forEach(file -> write(first, file, "changed"));
    ask(
        Request.newBuilder()
            .setCloneSnapshot(
                CloneSnapshot.newBuilder()
                    .setVolume("volume")
                    .setName("s")
                    .setNewVolume("clone")
                    .setRequestId(1)));
    endMounts();
    ask(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder().setVolume("volume").setName("s").setRequestId(2)));
    startMounts();
    assertAllReadable();

    endMounts();
    ask(
        Request.newBuilder()
            .setDeleteVolume(
                DeleteVolume.newBuilder().setName("volume").setForce(true).setNow(true)));
    pass(3);
    assertThat(replicas().map(ReplicaRow::getVolume)).containsOnly(volume("clone").getVolume());

    // Simulated mounts know only one name of a volume.
    mutant =
        operation -> {
          if (operation.hasOpenSession()) {
            operation.getOpenSessionBuilder().setVolume("clone");
          }
        };
    startMounts();
    assertAllReadable();
  }

  private static Variants tiny() {
    return Variants.production().withTinySets();
  }

  private void start(int daemons, Variants variants) {
    variants.withPeers((role, peers) -> address -> holding(peers.peer(address)));
    variants.withLog(log -> Mutants.changing(log, operation -> mutant.accept(operation)));
    cluster = new Cluster(1, daemons, 2, variants);
    cluster.start(3);
    applications = new Applications(cluster);
    first = cluster.mounts().get(0);
    second = cluster.mounts().get(1);
    pass(5);
  }

  private Peer holding(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      Runnable call = () -> peer.call(request, payload, timeoutNs, onReply);
      if (holding.test(request)) {
        held.add(call);
      } else {
        call.run();
      }
    };
  }

  private void letGo() {
    holding = request -> false;
    held.forEach(Runnable::run);
  }

  private void fillSets() {
    for (int i = 0; i < 6; i++) {
      write(first, "f" + i);
      pass(2);
    }
    assertThat(Set.copyOf(sets.values())).hasSizeGreaterThan(2);
  }

  private void restore(long backup) {
    endMounts();
    cluster.masters().restore(backup, new Restoring(0, cluster.time().nowNs()));
    startMounts();
  }

  private void endMounts() {
    cluster
        .mounts()
        .forEach(mount -> mount.fibers().start(mount.host(), "unmount", mount::unmount));
    pass(5);
  }

  private void startMounts() {
    pass(10);
    cluster.mounts().forEach(MountNode::start);
    cluster.await("the mounts", 20, () -> first.isMounted() && second.isMounted());
  }

  private List<StorageNode> holders(String file) {
    return cluster.members(cluster.masters().config(sets.get(file)));
  }

  private VolumeRecord volume(String called) {
    try (KvStore.Snapshot state = cluster.masters().leader().log().store().snapshot()) {
      return new Catalogue(state).volume(called);
    }
  }

  private Stream<ReplicaRow> replicas() {
    Reply status = ask(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()));
    return status.getClusterStatus().getDaemonsList().stream()
        .flatMap(daemon -> daemon.getReplicasList().stream());
  }

  private static Request.Builder snapshot() {
    return Request.newBuilder()
        .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume("volume").setName("s"));
  }

  private Reply ask(Request.Builder request) {
    return await(send(request));
  }

  private CompletableFuture<Reply> send(Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(), request.build(), 30 * SECOND_NS, answer::complete);
    return answer;
  }

  private Reply await(CompletableFuture<Reply> answer) {
    cluster.await("an answer", 40, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
    return answer.join();
  }

  private void pass(double seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + (long) (seconds * SECOND_NS));
  }

  private void run(MountNode mount, Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    assertThat(applications.codes()).endsWith(ErrorCode.OK);
  }

  private static Files.Created create(MountNode mount, String file) throws Outcome {
    return mount.vfs().files().create(ROOT, find(mount), name(file), 0644, OpenMode.READ_WRITE);
  }

  /** Lists the directory first: only a name that is known to be free is made behind. */
  private void write(MountNode mount, String file) {
    run(mount, () -> BehindCase.list(mount, find(mount)));
    write(mount, file, file);
  }

  private void write(MountNode mount, String file, String text) {
    run(
        mount,
        () -> {
          Files.Created made = create(mount, file);
          sets.put(file, made.attributes().getSet());
          Applications.write(mount, made.handle(), text);
          mount.vfs().files().release(made.handle());
        });
  }

  private static long find(MountNode mount, String... path) throws Outcome {
    long inode = mount.vfs().options().root();
    for (String part : path) {
      inode = mount.vfs().lookup(inode, name(part)).getInode();
    }
    return inode;
  }

  private String read(MountNode mount, String... path) {
    StringBuilder text = new StringBuilder();
    run(
        mount,
        () -> {
          long handle = mount.vfs().files().open(ROOT, find(mount, path), OpenMode.READ);
          text.append(Applications.read(mount, handle));
          mount.vfs().files().release(handle);
        });
    return text.toString();
  }

  private void assertAllReadable() {
    sets.keySet()
        .forEach(file -> assertThat(read(second, file)).as("bytes of " + file).isEqualTo(file));
  }
}
