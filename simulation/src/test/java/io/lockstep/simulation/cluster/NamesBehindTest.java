package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests changes that a mount answers itself (P18), in orders of events that each test sets. */
class NamesBehindTest {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final Caller USER = Caller.newBuilder().setUid(7).setGid(8).build();
  private static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);

  private final Map<BodyCase, Integer> sent = new EnumMap<>(BodyCase.class);

  /** Requests of these kinds wait in {@link #held}. */
  private final Set<BodyCase> holding = EnumSet.noneOf(BodyCase.class);

  private final List<Runnable> held = new ArrayList<>();
  private boolean leasesRide = true;
  private Cluster cluster;
  private Applications applications;
  private MountNode first;
  private MountNode second;
  private long directory;

  @AfterEach
  void close() {
    cluster.close();
  }

  /** Afterwards the first mount holds the delegation of {@link #directory}, and has sent all. */
  private void start(BehindRules rules) {
    cluster = new Cluster(1, 3, 2, Variants.production().with(rules).withPeers(this::wrap));
    cluster.start();
    applications = new Applications(cluster);
    first = cluster.mounts().get(0);
    second = cluster.mounts().get(1);
    pass(2);
    run(
        first,
        () -> {
          directory =
              first
                  .vfs()
                  .makeDirectory(ROOT, first.vfs().options().root(), name("d"), 0777)
                  .getInode();
          for (int i = 0; i < 10; i++) {
            first.vfs().symlink(ROOT, directory, name("link" + i), name("target"));
          }
          first.vfs().fsyncDirectory(directory);
        });
    assertThat(sent).containsEntry(BodyCase.DELEGATE, 1);
    sent.clear();
  }

  private PeerDirectory wrap(String role, PeerDirectory peers) {
    return !role.equals("mount")
        ? peers
        : address ->
            (request, payload, timeoutNs, onReply) -> {
              sent.merge(request.getBodyCase(), 1, Integer::sum);
              Runnable send =
                  () -> peers.peer(address).call(withLeases(request), payload, timeoutNs, onReply);
              if (holding.contains(request.getBodyCase())) {
                held.add(send);
              } else {
                send.run();
              }
            };
  }

  private Request withLeases(Request request) {
    Request.Builder changed = request.toBuilder();
    if (!leasesRide && request.hasApplyChanges()) {
      changed
          .getApplyChangesBuilder()
          .getChangesBuilderList()
          .forEach(change -> change.clearLease());
    }
    return changed.build();
  }

  private void letGo() {
    holding.clear();
    held.forEach(Runnable::run);
    held.clear();
  }

  private void pass(double seconds) {
    long endNs = cluster.time().nowNs() + (long) (seconds * SECOND_NS);
    cluster.await("time to pass", 120, () -> cluster.time().nowNs() >= endNs);
  }

  private ErrorCode outcome(MountNode mount, Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  private void run(MountNode mount, Applications.Task task) {
    assertThat(outcome(mount, task)).isEqualTo(ErrorCode.OK);
  }

  private static ByteString name(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private Attributes write(String file) throws Outcome {
    Files.Created made =
        first.vfs().files().create(USER, directory, name(file), 0644, OpenMode.READ_WRITE);
    Applications.write(first, made.handle(), file);
    first.vfs().files().release(made.handle());
    return made.attributes();
  }

  private String read(MountNode mount, String file) throws Outcome {
    long inode = mount.vfs().lookup(directory, name(file)).getInode();
    long handle = mount.vfs().files().open(ROOT, inode, OpenMode.READ);
    try {
      return Applications.read(mount, handle);
    } finally {
      mount.vfs().files().release(handle);
    }
  }

  @Test
  void smallFilesWaitForNobodyAndShareOneEntry() {
    start(BehindRules.PRODUCTION);
    long startNs = cluster.time().nowNs();
    run(
        first,
        () -> {
          for (int i = 0; i < 50; i++) {
            write("file" + i);
          }
        });
    assertThat(cluster.time().nowNs() - startNs).isLessThan(SECOND_NS / 100);
    pass(0.5);
    assertThat(sent)
        .containsEntry(BodyCase.APPLY_CHANGES, 1)
        .containsEntry(BodyCase.WRITE_OBJECT, 150)
        .doesNotContainKeys(BodyCase.CREATE_INODE, BodyCase.ACQUIRE_LEASE);
  }

  @Test
  void masterComputesTheAttributesThatTheMountHasShown() {
    start(BehindRules.PRODUCTION);
    List<Long> inodes = new ArrayList<>(List.of(directory));
    List<Attributes> shown = new ArrayList<>();
    Timestamp past = Timestamp.newBuilder().setSeconds(1_000).build();
    run(
        first,
        () -> {
          Vfs vfs = first.vfs();
          vfs.setAttributes(ROOT, directory, new AttributeChange().mode(02777).gid(99));
          inodes.add(vfs.makeDirectory(USER, directory, name("sub"), 07755).getInode());
          inodes.add(vfs.symlink(USER, inodes.get(1), name("link"), name("somewhere")).getInode());
          Files.Created made =
              vfs.files().create(USER, directory, name("file"), 06755, OpenMode.READ_WRITE);
          vfs.files().release(made.handle());
          inodes.add(made.attributes().getInode());
          vfs.setAttributes(ROOT, inodes.get(3), new AttributeChange().uid(5));
          vfs.setAttributes(USER, inodes.get(1), new AttributeChange().mtime(past).atimeNow());
          vfs.makeDirectory(USER, directory, name("gone"), 0755);
          vfs.removeDirectory(USER, directory, name("gone"));
          vfs.unlink(USER, directory, name("link0"));
          for (long inode : inodes) {
            shown.add(vfs.attributes(inode));
          }
        });
    assertThat(sent)
        .as("nothing has waited for the master")
        .doesNotContainKeys(BodyCase.APPLY_CHANGES, BodyCase.GET_ATTRIBUTES);
    run(
        second,
        () -> {
          second.vfs().attributes(directory);
          for (int i = 0; i < inodes.size(); i++) {
            Attributes known = second.vfs().attributes(inodes.get(i));
            assertThat(known.toBuilder().clearSizeToken().clearAllocated().build())
                .isEqualTo(shown.get(i).toBuilder().clearAllocated().build());
          }
        });
  }

  @Test
  void refusalsComeFromTheMaster() {
    start(BehindRules.PRODUCTION);
    Vfs vfs = first.vfs();
    assertThat(outcome(first, () -> vfs.makeDirectory(ROOT, directory, name("link0"), 0755)))
        .isEqualTo(ErrorCode.EXISTS);
    assertThat(outcome(first, () -> vfs.makeDirectory(ROOT, directory, name("."), 0755)))
        .isEqualTo(ErrorCode.EXISTS);
    assertThat(outcome(first, () -> vfs.removeDirectory(ROOT, directory, name("link0"))))
        .isEqualTo(ErrorCode.NOT_DIRECTORY);
    assertThat(
            outcome(first, () -> vfs.setAttributes(USER, directory, new AttributeChange().mode(0))))
        .isEqualTo(ErrorCode.NOT_PERMITTED);
  }

  @Test
  void otherMountReadsAClosedFileWhoseLeaseIsLate() {
    assertThat(readWhileTheLeaseIsLate(BehindRules.PRODUCTION)).isEqualTo("file");
  }

  @Test
  void givingBackBeforeTheLeasesIsCaught() {
    BehindRules early =
        new BehindRules() {
          @Override
          protected boolean givesBackAfterLeases() {
            return false;
          }
        };
    assertThat(readWhileTheLeaseIsLate(early)).isEmpty();
  }

  private String readWhileTheLeaseIsLate(BehindRules rules) {
    start(rules);
    leasesRide = false;
    holding.add(BodyCase.ACQUIRE_LEASE);
    run(first, () -> write("file"));
    String[] seen = new String[1];
    applications.on(second, () -> seen[0] = read(second, "file"));
    pass(1);
    assertThat(held).isNotEmpty();
    letGo();
    cluster.await("the read", 30, () -> seen[0] != null);
    return seen[0];
  }

  @Test
  void newMasterKnowsTheHolderWithoutAReport() {
    start(BehindRules.PRODUCTION);
    holding.add(BodyCase.APPLY_CHANGES);
    run(first, () -> write("file"));
    cluster.masters().nodes().get(0).host().crash();
    cluster.masters().nodes().get(0).start();
    String[] seen = new String[1];
    applications.on(second, () -> seen[0] = read(second, "file"));
    pass(5);
    assertThat(seen[0]).isNull();
    letGo();
    cluster.await("the read", 30, () -> seen[0] != null);
    assertThat(seen[0]).isEqualTo("file");
  }

  /** The idle lease waits for the master to take the time. A new lockd must not settle the file. */
  @Test
  void chosenTimeOutlivesAMasterThatIsAwayWhileTheLeaseIsGivenBack() {
    start(BehindRules.PRODUCTION);
    Timestamp chosen = Timestamp.newBuilder().setSeconds(9).build();
    run(
        first,
        () ->
            first
                .vfs()
                .setAttributes(
                    ROOT, write("file").getInode(), new AttributeChange().mtime(chosen)));
    pass(0.5);
    holding.add(BodyCase.REFRESH_INODES);
    cluster.masters().nodes().get(0).host().crash();
    pass(6);
    cluster.masters().nodes().get(0).start();
    pass(4);
    assertThat(held).isNotEmpty();
    letGo();
    run(
        second,
        () ->
            assertThat(second.vfs().lookup(directory, name("file")).getMtime()).isEqualTo(chosen));
  }

  @Test
  void fsyncOfAnyFileWaitsForTheNames() {
    start(BehindRules.PRODUCTION);
    run(
        first,
        () -> {
          Files.Created other = Applications.open(first);
          first.vfs().makeDirectory(ROOT, directory, name("made"), 0755);
          first.vfs().files().fsync(other.handle(), false);
        });
    first.host().crash();
    run(second, () -> second.vfs().lookup(directory, name("made")));
  }

  @Test
  void renameNeverOvertakesTheBytes() {
    start(BehindRules.PRODUCTION);
    holding.add(BodyCase.WRITE_OBJECT);
    run(first, () -> write("new"));
    applications.on(
        first, () -> first.vfs().rename(ROOT, directory, name("new"), directory, name("old")));
    pass(1);
    assertThat(sent).doesNotContainKey(BodyCase.RENAME_ENTRY);
    letGo();
    pass(1);
    first.host().crash();
    run(second, () -> assertThat(read(second, "old")).isEqualTo("new"));
  }

  @Test
  void openFileOutlivesItsNameInTheSameBatch() {
    start(BehindRules.PRODUCTION);
    run(
        first,
        () -> {
          long handle =
              first
                  .vfs()
                  .files()
                  .create(ROOT, directory, name("file"), 0644, OpenMode.READ_WRITE)
                  .handle();
          first.vfs().unlink(ROOT, directory, name("file"));
          first.fibers().sleep(20 * SECOND_NS);
          Applications.write(first, handle, "late");
          first.vfs().files().fsync(handle, true);
          assertThat(Applications.read(first, handle)).isEqualTo("late");
        });
    assertThat(sent).doesNotContainKey(BodyCase.REMOVE_ENTRY);
  }

  private void loseAFile(BehindRules rules) {
    start(rules);
    cluster.network().cut("mount1", "master");
    run(first, () -> write("lost"));
    assertThat(outcome(second, () -> read(second, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
    cluster.network().mend("mount1", "master");
    pass(5);
  }

  @Test
  void keepingQuietAboutALossIsCaught() {
    loseAFile(
        new BehindRules() {
          @Override
          protected boolean reportsLoss() {
            return false;
          }
        });
    run(first, () -> first.vfs().fsyncDirectory(directory));
    assertThat(outcome(first, () -> read(first, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  void lossIsReportedOnceByTheNextChangeAndOnceByFsync() {
    loseAFile(BehindRules.PRODUCTION);
    assertThat(outcome(first, () -> write("next"))).isEqualTo(ErrorCode.IO_ERROR);
    run(first, () -> write("next"));
    assertThat(outcome(first, () -> first.vfs().fsyncDirectory(directory)))
        .isEqualTo(ErrorCode.IO_ERROR);
    run(first, () -> first.vfs().fsyncDirectory(directory));
    assertThat(outcome(first, () -> read(first, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  void holderThatIgnoresARecallLosesItsSession() {
    start(BehindRules.PRODUCTION);
    long session = first.session();
    holding.add(BodyCase.APPLY_CHANGES);
    assertThat(outcome(second, () -> second.vfs().attributes(directory)))
        .isIn(ErrorCode.TIMED_OUT, ErrorCode.LEASE_TIMEOUT);
    pass(35);
    assertThat(first.session()).isNotEqualTo(session);
    run(second, () -> second.vfs().attributes(directory));
  }

  @Test
  void snapshotHasWhatWasStillInTheQueue() {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("file"));
    assertThat(sent).doesNotContainKey(BodyCase.APPLY_CHANGES);
    Reply[] cut = new Reply[1];
    CreateSnapshot.Builder create = CreateSnapshot.newBuilder().setVolume("volume").setName("s");
    cluster.ask(
        cluster.masters().addresses().get(0),
        Request.newBuilder().setCreateSnapshot(create).build(),
        (Reply reply) -> cut[0] = reply);
    cluster.await("the snapshot", 1, () -> cut[0] != null);
    run(
        second,
        () -> {
          directory = second.vfs().options().root();
          for (String step : List.of(".snapshots", "s", "d")) {
            directory = second.vfs().lookup(directory, name(step)).getInode();
          }
          assertThat(read(second, "file")).isEqualTo("file");
        });
  }

  /** The log checks nothing of a repeated request, so this one could name any file. */
  @Test
  void batchUnderTheSequenceOfAnotherRequestGetsNoLease() {
    start(BehindRules.PRODUCTION);
    long[] victim = new long[1];
    run(first, () -> victim[0] = write("file").getInode());
    Request.Builder request = Request.newBuilder().setSequence(1_000);
    CreateInode.Builder create =
        CreateInode.newBuilder().setParent(directory).setName(name("x")).setType(FileType.REGULAR);
    run(second, () -> second.mutate(request.setCreateInode(create), SECOND_NS));
    request
        .getApplyChangesBuilder()
        .addChangesBuilder()
        .setCreateInode(create)
        .setInode(victim[0])
        .setLease(1);
    assertThat(outcome(second, () -> second.mutate(request, SECOND_NS)))
        .isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @Test
  void unusedDelegationIsGivenBack() {
    start(BehindRules.PRODUCTION);
    pass(3);
    first.host().crash();
    long startNs = cluster.time().nowNs();
    run(second, () -> second.vfs().lookup(directory, name("link9")));
    assertThat(cluster.time().nowNs() - startNs).isLessThan(SECOND_NS / 10);
  }

  @Test
  void nearlyFullDiskEndsWritingBehind() {
    start(BehindRules.PRODUCTION);
    cluster.storages().get(0).disk().capacity(100 << 20);
    run(
        first,
        () -> {
          for (int i = 0; i < 100; i++) {
            first.vfs().makeDirectory(ROOT, directory, name("d" + i), 0755);
            first.fibers().sleep(SECOND_NS / 20);
          }
          sent.clear();
          write("file");
        });
    assertThat(sent)
        .containsEntry(BodyCase.CREATE_INODE, 1)
        .containsEntry(BodyCase.WRITE_OBJECT, 3);
  }
}
