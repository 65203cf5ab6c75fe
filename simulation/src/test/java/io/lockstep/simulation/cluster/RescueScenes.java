package io.lockstep.simulation.cluster;

import static io.lockstep.wire.message.LockAction.UNLOCK;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.VolumeOptions;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * A user's files are closed, and their mount is cut off before the cluster has them (P32, P58). The
 * top directory begins with "inbox/old". Confined to the simulation and its fibers.
 */
final class RescueScenes extends ReturnStage {
  private static final Caller USER = Caller.newBuilder().setUid(1000).setGid(100).build();
  private static final Caller STRANGER = Caller.newBuilder().setUid(1001).setGid(100).build();
  private static final Timestamp MTIME = Timestamp.newBuilder().setSeconds(1234).build();
  private static final ByteString XATTR = name("user.a");
  private static final ByteString LABEL = name("user.label");
  private static final ByteString DRAFT = name("user.draft");
  private static final String LARGE = "0123456789".repeat(100_000);

  private final long inbox;

  RescueScenes() {
    inbox = makeDirectory(away, ROOT, root, "inbox");
    put(away, inbox, "old", "old");
    pass(3);
  }

  // ---- the names are free

  void unrelatedChangesCostNothing() {
    leave();
    put(away, inbox, "file", "bytes");
    put(away, makeDirectory(away, USER, inbox, "new"), "large", LARGE);
    run(away, () -> away.vfs().unlink(USER, inbox, name("old")));
    expire();
    for (int i = 0; i < 20; i++) {
      long made = makeDirectory(other, STRANGER, inbox, "other" + i);
      chmod(other, made, 0700);
    }
    mend();
    assertThat(read("inbox/file")).isEqualTo("bytes");
    assertThat(stat("inbox/file").getMode()).isEqualTo(0640);
    assertThat(read("inbox/new/large")).isEqualTo(LARGE);
    assertThat(has("inbox/old")).isFalse();
    assertThat(has("lost+found")).isFalse();
    run(away, away.vfs()::syncFilesystem);
  }

  void lateChmodDoesNotReopenADirectory() {
    leave();
    chmod(away, inbox, 0775);
    put(away, inbox, "file", "bytes");
    expire();
    chmod(other, inbox, 0700);
    mend();
    assertThat(stat("inbox").getMode()).isEqualTo(0700);
    assertThat(read("inbox/file")).isEqualTo("bytes");
    assertThat(succeeds(begin(away, () -> fsync(inbox)))).isFalse();
  }

  void lateChangesSpareNewerExtendedAttributes() {
    long old = stat("inbox/old").getInode();
    long calm = put(away, inbox, "calm", "calm");
    List.of(inbox, old, calm).forEach(inode -> setXattr(away, inode, "first"));
    pass(3);
    hold();
    run(
        away,
        () -> {
          away.vfs().setXattr(ROOT, inbox, XATTR, name("late"), false, false);
          away.vfs().setXattr(ROOT, calm, XATTR, name("late"), false, false);
          away.vfs().removeXattr(ROOT, old, XATTR);
          cut();
        });
    expire();
    setXattr(other, old, "newer");
    setXattr(other, inbox, "newer");
    mend();
    assertThat(Stream.of(old, calm, inbox).map(this::xattr))
        .containsExactly("newer", "late", "newer");
    assertThat(succeeds(begin(away, () -> fsync(inbox)))).isFalse();
  }

  void lateUnlinkSparesTheFileThatHasTakenItsName() {
    leave();
    run(away, () -> away.vfs().unlink(USER, inbox, name("old")));
    expire();
    put(other, root, "newer", "newer");
    run(other, () -> other.vfs().rename(ROOT, root, name("newer"), inbox, name("old")));
    mend();
    assertThat(read("inbox/old")).isEqualTo("newer");
  }

  // ---- they are not

  void nameIsTaken() {
    leave();
    put(away, inbox, "file", "mine");
    put(away, inbox, "next", "next");
    CompletableFuture<?> rename = begin(away, () -> rename(inbox, "file", "renamed"));
    CompletableFuture<?> link =
        begin(
            away,
            () ->
                away.vfs()
                    .link(
                        USER,
                        away.vfs().lookup(inbox, name("next")).getInode(),
                        root,
                        name("link")));
    expire();
    put(other, inbox, "file", "theirs");
    mend();
    assertThat(succeeds(rename)).isFalse();
    assertThat(read("inbox/file")).isEqualTo("theirs");
    assertThat(read("inbox/next")).isEqualTo("next");
    end(link);
    assertRescued("inbox/file", "mine");
    assertThat(events()).anyMatch(text -> text.endsWith(" /lost+found/1000/inbox/file"));
  }

  void parentIsRemoved() {
    run(away, () -> away.vfs().unlink(USER, inbox, name("old")));
    leave();
    put(away, inbox, "file", "bytes");
    put(away, makeDirectory(away, USER, inbox, "new"), "large", LARGE);
    put(away, root, "elsewhere", "kept");
    expire();
    run(other, () -> other.vfs().removeDirectory(ROOT, root, name("inbox")));
    mend();
    assertRescued("file", "bytes");
    assertRescued("new/large", LARGE);
    assertThat(read("elsewhere")).isEqualTo("kept");
  }

  void lockIsLost() {
    loseALock(() -> {});
    assertThat(has("inbox/file")).isFalse();
    assertRescued("inbox/file", "bytes");
    assertRescued("inbox/empty", "");
    assertRescued("inbox/new/deeper/file", "deep");
    assertThat(has("lost+found/1000/inbox/removed")).isFalse();
    assertThat(succeeds(begin(away, () -> fsync(inbox)))).isFalse();
  }

  private void loseALock(Runnable meanwhile) {
    lock(away, "lock");
    leave();
    put(away, inbox, "file", "bytes");
    put(away, inbox, "empty", "");
    put(away, inbox, "removed", "bytes");
    run(away, () -> away.vfs().unlink(USER, inbox, name("removed")));
    long made = makeDirectory(away, USER, inbox, "new");
    put(away, makeDirectory(away, USER, made, "deeper"), "file", "deep");
    expire();
    set(other, lock(other, "lock"), UNLOCK);
    meanwhile.run();
    mend();
  }

  void quotasAreUsedUp() {
    loseALock(() -> {
      VolumeOptions.Builder full = VolumeOptions.newBuilder().setQuotaBytes(1).setFilesMax(1);
      order(
          Request.newBuilder()
              .setConfigureVolume(
                  ConfigureVolume.newBuilder().setName(Cluster.VOLUME).setOptions(full)));
      SetQuota.Builder one = SetQuota.newBuilder().setUser(1000).setMaxFiles(1).setMaxBytes(1);
      order(Request.newBuilder().setSetQuota(one.setVolume(Cluster.VOLUME)));
    });
    assertRescued("inbox/new/deeper/file", "deep");
  }

  void disksAreFull() {
    loseALock(() -> cluster.storages().forEach(node -> node.disk().leaveBytes(0)));
    pass(70);
    assertThat(has("lost+found/1000/inbox/file")).isFalse();
    assertThat(succeeds(begin(away, () -> fsync(inbox)))).isFalse();

    cluster.storages().forEach(node -> node.disk().leaveBytes(4L << 30));
    pass(15);
    assertRescued("inbox/file", "bytes");
    assertRescued("inbox/new/deeper/file", "deep");
  }

  void strangersHaveTakenTheDirectories() {
    loseALock(() -> {
      makeDirectory(other, STRANGER, root, "lost+found");
      long second = makeDirectory(other, ROOT, root, "lost+found-2");
      chmod(other, second, 0755);
      chmod(other, makeDirectory(other, STRANGER, second, "1000"), 0700);
      makeDirectory(other, USER, second, "1000-2");
    });
    assertThat(read("lost+found-2/1000-3/inbox/file")).isEqualTo("bytes");
  }

  void rescueMeetsTheNextOutage() {
    loseALock(() -> ignored = Request::hasLinkInode);
    expire();
    pass(70);
    ignored = _ -> false;
    mend();
    assertRescued("inbox/file", "bytes");
    assertRescued("inbox/new/deeper/file", "deep");
  }

  void attributesAreSetAfterTheClose() {
    Timestamp later = Timestamp.newBuilder().setSeconds(5678).build();
    ByteString added = name("trusted.b");
    leave();
    long file = put(away, inbox, "file", "bytes");
    run(
        away,
        () -> {
          away.vfs().setXattr(ROOT, file, added, name("added"), false, false);
          away.vfs().setAttributes(USER, file, new AttributeChange().mode(0400));
          away.vfs().setAttributes(USER, file, new AttributeChange().atime(later).mtime(later));
        });
    expire();
    put(other, inbox, "file", "theirs");
    mend();
    Attributes rescued = stat("lost+found/1000/inbox/file");
    assertThat(rescued)
        .extracting(Attributes::getMode, Attributes::getAtime, Attributes::getMtime)
        .containsExactly(0400, later, later);
    assertThat(xattrNames(rescued.getInode())).containsExactlyInAnyOrder(LABEL, added);
  }

  /** Under a quota, no extended attribute is written behind. */
  void masterSetsAnExtendedAttributeAfterTheClose() {
    VolumeOptions.Builder roomy = VolumeOptions.newBuilder().setQuotaBytes(1L << 40);
    order(
        Request.newBuilder()
            .setConfigureVolume(
                ConfigureVolume.newBuilder().setName(Cluster.VOLUME).setOptions(roomy)));
    pass(3);
    hold();
    cluster.storages().forEach(node -> cluster.network().cut("mount1", node.host().name()));
    Files files = away.vfs().files();
    run(
        away,
        () -> {
          long handle = files.create(USER, inbox, name("file"), 0600, OpenMode.READ_WRITE).handle();
          long file = files.inode(handle);
          files.write(handle, 0, name("mine").asReadOnlyByteBuffer(), false);
          files.flush(handle);
          files.release(handle);
          away.vfs().setXattr(USER, file, LABEL, name("red"), false, false);
        });
    expire();
    run(other, () -> other.vfs().unlink(ROOT, inbox, name("file")));
    mend();
    assertThat(xattrNames(stat("lost+found/1000/inbox/file").getInode())).containsExactly(LABEL);
  }

  /** The mount no longer knows the value, so a copy would lack it. */
  void closeWaitsIfAnExtendedAttributeHasLeftTheQueue() {
    hold();
    Files files = away.vfs().files();
    long handle =
        end(begin(away, () -> files.create(USER, inbox, name("file"), 0600, OpenMode.READ_WRITE)))
            .handle();
    run(
        away,
        () -> {
          away.vfs().setXattr(USER, files.inode(handle), LABEL, name("red"), false, false);
          away.vfs().statFilesystem();
          files.write(handle, 0, name("bytes").asReadOnlyByteBuffer(), false);
          cluster.storages().forEach(node -> cluster.network().cut("mount1", node.host().name()));
        });
    CompletableFuture<?> close =
        begin(
            away,
            () -> {
              files.flush(handle);
              return true;
            });
    pass(1);
    assertThat(close).isNotDone();
  }

  void sessionLeavesNothing() {
    leave();
    put(away, inbox, "file", "bytes");
    order(Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setSession(away.session())));
    expire();
    mend();
    assertRescued("inbox/file", "bytes");
  }

  /** The other mount takes the file, which still looks empty. */
  void nameHasArrivedWithoutItsBytes(boolean removes) {
    hold();
    unanswered = Request::hasApplyChanges;
    put(away, inbox, "file", "mine");
    pass(1);
    expire();
    unanswered = _ -> false;
    assertThat(read("inbox/file")).isEmpty();
    if (removes) {
      run(other, () -> other.vfs().unlink(ROOT, inbox, name("file")));
    } else {
      put(other, inbox, "file", "theirs");
    }
    mend();
    assertRescued("inbox/file", "mine");
  }

  // ---- steps

  private void hold() {
    getDelegation();
    for (long directory : List.of(root, inbox)) {
      chmod(away, directory, 0777);
      run(
          away,
          () -> {
            long handle = away.vfs().directories().open(directory);
            away.vfs().directories().read(handle, 2, true, (_, _, _, _, _) -> true);
            away.vfs().directories().release(handle);
          });
    }
  }

  /** Cuts the first mount off while it holds and knows both directories. */
  private void leave() {
    hold();
    cut();
  }

  private boolean fsync(long directory) throws Outcome {
    away.vfs().fsyncDirectory(directory);
    return true;
  }

  private boolean rename(long directory, String from, String to) throws Outcome {
    away.vfs().rename(USER, directory, name(from), directory, name(to));
    return true;
  }

  private void setXattr(MountNode mount, long inode, String value) {
    run(mount, () -> mount.vfs().setXattr(ROOT, inode, XATTR, name(value), false, false));
  }

  private String xattr(long inode) {
    return end(begin(other, () -> other.vfs().getXattr(inode, XATTR))).toStringUtf8();
  }

  private List<ByteString> xattrNames(long inode) {
    return end(begin(other, () -> other.vfs().listXattr(ROOT, inode)));
  }

  private void chmod(MountNode mount, long inode, int mode) {
    run(mount, () -> mount.vfs().setAttributes(ROOT, inode, new AttributeChange().mode(mode)));
  }

  private long makeDirectory(MountNode mount, Caller caller, long parent, String entry) {
    return end(begin(mount, () -> mount.vfs().makeDirectory(caller, parent, name(entry), 0777)))
        .getInode();
  }

  /** As {@code mv} does from another filesystem. */
  private long put(MountNode mount, long directory, String file, String text) {
    Files files = mount.vfs().files();
    return end(
        begin(
            mount,
            () -> {
              long handle =
                  files.create(USER, directory, name(file), 0600, OpenMode.READ_WRITE).handle();
              long inode = files.inode(handle);
              files.write(handle, 0, name(text).asReadOnlyByteBuffer(), false);
              mount.vfs().setXattr(USER, inode, DRAFT, name("yes"), false, false);
              mount.vfs().setXattr(USER, inode, LABEL, name("red"), false, false);
              mount.vfs().removeXattr(USER, inode, DRAFT);
              mount.vfs().setAttributes(USER, inode, new AttributeChange().mtime(MTIME));
              mount.vfs().setAttributes(USER, inode, new AttributeChange().mode(0640));
              files.flush(handle);
              files.release(handle);
              return inode;
            }));
  }

  private CompletableFuture<Attributes> walk(String path) {
    return begin(
        other,
        () -> {
          Attributes found = other.vfs().attributes(root);
          for (String entry : path.split("/", -1)) {
            found = other.vfs().lookup(found.getInode(), name(entry));
          }
          return found;
        });
  }

  private Attributes stat(String path) {
    return end(walk(path));
  }

  private boolean has(String path) {
    return succeeds(walk(path));
  }

  private String read(String path) {
    long inode = stat(path).getInode();
    Files files = other.vfs().files();
    ByteBuffer bytes = ByteBuffer.allocate(1 << 20);
    run(
        other,
        () -> {
          long handle = files.open(ROOT, inode, OpenMode.READ);
          files.read(handle, 0, bytes);
          files.release(handle);
        });
    return StandardCharsets.UTF_8.decode(bytes.flip()).toString();
  }

  private List<String> events() {
    return order(Request.newBuilder().setListEvents(ListEvents.getDefaultInstance()))
        .getListEvents()
        .getEventsList()
        .stream()
        .filter(event -> event.getKind().equals("file-rescued"))
        .map(EventRow::getText)
        .toList();
  }

  private void assertRescued(String path, String text) {
    assertThat(read("lost+found/1000/" + path)).isEqualTo(text);
    assertThat(stat("lost+found/1000/" + path))
        .extracting(
            Attributes::getUid, Attributes::getGid, Attributes::getMode, Attributes::getMtime)
        .containsExactly(1000, 100, 0640, MTIME);
    long inode = stat("lost+found/1000/" + path).getInode();
    assertThat(xattrNames(inode)).containsExactly(LABEL);
    assertThat(end(begin(other, () -> other.vfs().getXattr(inode, LABEL)))).isEqualTo(name("red"));
    assertThat(stat("lost+found/1000"))
        .extracting(Attributes::getUid, Attributes::getMode)
        .containsExactly(1000, 0700);
    assertThat(stat("lost+found"))
        .extracting(Attributes::getUid, Attributes::getMode)
        .containsExactly(0, 0755);
  }
}
