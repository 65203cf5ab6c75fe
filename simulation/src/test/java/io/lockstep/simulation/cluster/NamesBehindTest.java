package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Names;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.Timestamp;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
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
  private final List<Names> caches = new ArrayList<>();

  /** Makes a mutant of each change that a mount sends. */
  private Consumer<ApplyChanges.Change.Builder> tamper = change -> {};

  private boolean hidesPendingRecall;
  private boolean recallsArrive = true;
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
    Variants variants = Variants.production().with(rules).withPeers(this::wrap);
    variants.withNames(this::newCache).withPushes(push -> recallsArrive || !push.hasRecallNames());
    cluster = new Cluster(1, 3, 2, variants);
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

  private Names newCache(Clock clock, Times times, Consumer<Request> tell, ChangeQueue queue) {
    Names names = new Names(clock, times, tell, queue);
    caches.add(names);
    return names;
  }

  private PeerDirectory wrap(String role, PeerDirectory peers) {
    return !role.equals("mount")
        ? peers
        : address ->
            (request, payload, timeoutNs, onReply) -> {
              sent.merge(request.getBodyCase(), 1, Integer::sum);
              Peer.ReplyHandler hear = (reply, bytes) -> onReply.onReply(tampered(reply), bytes);
              Runnable send =
                  () -> peers.peer(address).call(tampered(request), payload, timeoutNs, hear);
              if (holding.contains(request.getBodyCase())) {
                held.add(send);
              } else {
                send.run();
              }
            };
  }

  private Request tampered(Request request) {
    Request.Builder changed = request.toBuilder();
    if (request.hasApplyChanges()) {
      changed.getApplyChangesBuilder().getChangesBuilderList().forEach(tamper);
    }
    return changed.build();
  }

  private Reply tampered(Reply reply) {
    Reply.Builder changed = reply.toBuilder();
    if (hidesPendingRecall && reply.hasDelegate()) {
      changed.getDelegateBuilder().clearRecallPending();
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
  void largeNewFileDoesNotWaitForItsBatchToFill() {
    start(BehindRules.PRODUCTION);
    run(
        first,
        () -> {
          Files files = first.vfs().files();
          long handle =
              files.create(ROOT, directory, name("f"), 0644, OpenMode.READ_WRITE).handle();
          files.write(handle, 0, ByteBuffer.allocate(Limits.PAYLOAD_BYTES_MAX), false);
        });
    pass(0.04);
    assertThat(sent).containsKey(BodyCase.WRITE_OBJECT);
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
    tamper = ApplyChanges.Change.Builder::clearLease;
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

  /** Otherwise a slow member would end the session of a healthy mount. */
  @Test
  void recallOfADirectoryWaitsForNoBytes() {
    start(BehindRules.PRODUCTION);
    holding.add(BodyCase.WRITE_OBJECT);
    run(first, () -> write("file"));
    run(second, () -> assertThat(list(second, directory)).contains("file"));
    assertThat(held).isNotEmpty();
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
    assertThat(useAfterUnlink()).isEqualTo(ErrorCode.OK);
    assertThat(sent).doesNotContainKey(BodyCase.REMOVE_ENTRY);
  }

  @Test
  void batchThatOpensNoFileIsCaught() {
    tamper =
        change -> {
          if (change.hasCreateInode()) {
            change.getCreateInodeBuilder().clearOpen();
          }
        };
    assertThat(useAfterUnlink()).isNotEqualTo(ErrorCode.OK);
  }

  private ErrorCode useAfterUnlink() {
    start(BehindRules.PRODUCTION);
    return outcome(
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
  }

  // ---- two makers of one name

  @Test
  void newHolderDistrustsACacheWhoseRecallIsUnderWay() {
    assertThat(makeWhatTheOtherMountHasMade()).isEqualTo(ErrorCode.EXISTS);
  }

  @Test
  void trustingACacheWhoseRecallIsUnderWayIsCaught() {
    hidesPendingRecall = true;
    assertThat(makeWhatTheOtherMountHasMade()).isEqualTo(ErrorCode.OK);
  }

  private ErrorCode makeWhatTheOtherMountHasMade() {
    start(BehindRules.PRODUCTION);
    pass(3);
    recallsArrive = false;
    applications.on(second, () -> second.vfs().makeDirectory(ROOT, directory, name("x"), 0755));
    pass(0.1);
    return outcome(
        first,
        () -> {
          // A burst elsewhere, so that the next change asks for a delegation.
          for (int i = 0; i < 10; i++) {
            first.vfs().symlink(ROOT, first.vfs().options().root(), name("l" + i), name("target"));
          }
          first.vfs().makeDirectory(ROOT, directory, name("x"), 0755);
        });
  }

  @Test
  void nothingIsAnsweredBesideAnOwnRequestInItsDirectory() {
    assertThat(makeWhileALinkIsAtTheMaster(BehindRules.PRODUCTION))
        .containsExactlyInAnyOrder(ErrorCode.OK, ErrorCode.EXISTS);
  }

  @Test
  void answeringBesideAnOwnRequestIsCaught() {
    BehindRules careless =
        new BehindRules() {
          @Override
          protected boolean answersBesideARequest() {
            return true;
          }
        };
    assertThat(makeWhileALinkIsAtTheMaster(careless)).containsExactly(ErrorCode.OK, ErrorCode.OK);
  }

  private List<ErrorCode> makeWhileALinkIsAtTheMaster(BehindRules rules) {
    start(rules);
    Vfs vfs = first.vfs();
    int before = applications.codes().size();
    holding.addAll(Set.of(BodyCase.LINK_INODE, BodyCase.APPLY_CHANGES));
    applications.on(
        first,
        () ->
            vfs.link(ROOT, vfs.lookup(directory, name("link0")).getInode(), directory, name("x")));
    pass(0.01);
    applications.on(first, () -> vfs.makeDirectory(ROOT, directory, name("x"), 0755));
    pass(0.01);
    letGo();
    applications.await(before + 2);
    return applications.codes().subList(before, before + 2);
  }

  // ---- questions that overtake the queue

  @Test
  void questionsAboutOtherFilesOvertakeTheQueue() {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("old"));
    pass(1);
    holding.add(BodyCase.APPLY_CHANGES);
    sent.clear();
    run(
        first,
        () -> {
          forgetAttributes(first.vfs().lookup(directory, name("old")).getInode());
          write("new");
          assertThat(read(first, "old")).isEqualTo("old");
        });
    assertThat(sent).containsKeys(BodyCase.WALK, BodyCase.OPEN_INODE);
  }

  private void forgetAttributes(long inode) {
    caches.forEach(names -> names.touched(inode));
  }

  @Test
  void lookupWaitsForTheChangeOfItsName() {
    assertThat(lookUpANewName(BehindRules.PRODUCTION)).isEqualTo(ErrorCode.OK);
  }

  @Test
  void lookupThatOvertakesTheChangeOfItsNameIsCaught() {
    BehindRules hasty =
        new BehindRules() {
          @Override
          protected boolean lookupWaitsForItsName() {
            return false;
          }
        };
    assertThat(lookUpANewName(hasty)).isEqualTo(ErrorCode.NOT_FOUND);
  }

  private ErrorCode lookUpANewName(BehindRules rules) {
    start(rules);
    return outcome(
        first,
        () -> {
          forgetAttributes(write("new").getInode());
          first.vfs().lookup(directory, name("new"));
        });
  }

  @Test
  void lookupIsRepeatedIfTheQueueChangesWhatItFound() {
    assertThat(ownerAfterChown(BehindRules.PRODUCTION)).isEqualTo(5);
  }

  @Test
  void keepingAnOutdatedLookupIsCaught() {
    BehindRules trusting =
        new BehindRules() {
          @Override
          protected boolean repeatsOutdatedLookup() {
            return false;
          }
        };
    assertThat(ownerAfterChown(trusting)).isZero();
  }

  private int ownerAfterChown(BehindRules rules) {
    start(rules);
    int[] owner = new int[1];
    run(
        first,
        () -> {
          long inode = first.vfs().lookup(directory, name("link9")).getInode();
          first.vfs().setAttributes(ROOT, inode, new AttributeChange().uid(5));
          forgetAttributes(inode);
          owner[0] = first.vfs().lookup(directory, name("link9")).getUid();
        });
    return owner[0];
  }

  // ---- whole directories and trees

  private static List<String> list(MountNode mount, long inode) throws Outcome {
    List<String> names = new ArrayList<>();
    long handle = mount.vfs().directories().open(inode);
    mount
        .vfs()
        .directories()
        .read(handle, 2, false, (name, child, type, next, shown) -> names.add(name.toStringUtf8()));
    mount.vfs().directories().release(handle);
    return names;
  }

  @Test
  void listingIsKeptUntilAnyMountChangesTheDirectory() {
    start(BehindRules.PRODUCTION);
    run(second, () -> list(second, directory));
    sent.clear();
    run(second, () -> assertThat(list(second, directory)).hasSize(10));
    assertThat(sent).doesNotContainKey(BodyCase.READ_DIRECTORY);
    run(first, () -> write("theirs"));
    run(second, () -> assertThat(list(second, directory)).contains("theirs"));
    run(second, () -> second.vfs().unlink(ROOT, directory, name("link0")));
    run(second, () -> assertThat(list(second, directory)).doesNotContain("link0"));
  }

  @Test
  void someLookupsInOneDirectoryBringAllOfIt() {
    start(BehindRules.PRODUCTION);
    pass(3);
    run(
        second,
        () -> {
          for (int i = 0; i < 10; i++) {
            second.vfs().lookup(directory, name("link" + i));
          }
        });
    assertThat(outcome(second, () -> second.vfs().lookup(directory, name("none"))))
        .isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(sent).containsEntry(BodyCase.WALK, 3).containsEntry(BodyCase.READ_DIRECTORY, 1);
  }

  @Test
  void fileThatWasOnlyReadKeepsItsAttributes() {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("file"));
    pass(30);
    run(second, () -> read(second, "file"));
    pass(30);
    sent.clear();
    run(second, () -> second.vfs().lookup(directory, name("file")));
    assertThat(sent).doesNotContainKey(BodyCase.WALK);
  }

  @Test
  void removingATreeAsksForManyDirectoriesAtOnceAndOthersSeeIt() {
    start(BehindRules.PRODUCTION);
    Vfs vfs = first.vfs();
    Map<String, Long> made = new LinkedHashMap<>();
    run(
        first,
        () -> {
          for (int i = 0; i < 10; i++) {
            made.put("d" + i, vfs.makeDirectory(ROOT, directory, name("d" + i), 0755).getInode());
            vfs.symlink(ROOT, made.get("d" + i), name("link"), name("target"));
          }
        });
    pass(3);
    run(second, () -> assertThat(list(second, made.get("d0"))).containsExactly("link"));
    sent.clear();
    run(
        first,
        () -> {
          list(first, directory);
          for (int i = 9; i > 0; i--) {
            vfs.unlink(ROOT, made.get("d" + i), name("link"));
            vfs.removeDirectory(ROOT, directory, name("d" + i));
          }
          vfs.unlink(ROOT, made.get("d0"), name("link"));
        });
    assertThat(sent.get(BodyCase.DELEGATE)).isLessThanOrEqualTo(3);
    assertThat(sent.get(BodyCase.REMOVE_ENTRY)).as("only until it is a burst").isEqualTo(8);
    run(second, () -> assertThat(list(second, made.get("d0"))).isEmpty());
  }

  // ---- losses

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
