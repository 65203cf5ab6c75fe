package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.ROOT;
import static io.lockstep.simulation.cluster.BehindCase.name;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.InodeFlags;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** After a restore, a file whose bytes are gone has no name, and is listed (P54). */
class RestoredNamesTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int PIECES = 6;
  private static final String LIST = "lost+found/missing/";

  private final Delays delays = new Delays();
  private SizeCase it;

  enum Scene {
    DELETED(RestoredNamesTest::onlyDeletedAndReplacedFilesLoseTheirNames),
    PROTECTED(RestoredNamesTest::flagsAndDelegationsKeepNoLostName),
    OPENED(RestoredNamesTest::fileThatWasOpenedBeforeItsSetFails),
    MANY(RestoredNamesTest::newLeaderGoesOnWithTheList),
    LARGE(RestoredNamesTest::largeFileThatWasDeletedLeavesNothing),
    CUT(RestoredNamesTest::largeFileThatWasTruncatedKeepsItsName),
    PART(RestoredNamesTest::largeFileThatLacksPiecesGetsAnotherName),
    HEAD_STAYS(RestoredNamesTest::largeFileWhoseDeletionWasUnderWayGetsAnotherName);

    @SuppressWarnings("ImmutableEnumChecker")
    private final Consumer<RestoredNamesTest> steps;

    Scene(Consumer<RestoredNamesTest> steps) {
      this.steps = steps;
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void passes(Scene scene) {
    play(scene, FeatureLevel.HIGHEST);
  }

  @Test
  @Tag("long")
  void backupOfAnOlderLevelLosesTheSameNames() {
    play(Scene.DELETED, FeatureLevel.SIXTH);
    play(Scene.PART, FeatureLevel.SIXTH);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          DELETED; NameRemoval; if (files.isEmpty()); if (true)
          OPENED; RestoredObjects; if (gone.deleted.isEmpty()); if (true)
          CUT; RestoredObjects; new GoneObjects(namespace, secondPass); new GoneObjects(namespace, true)
          HEAD_STAYS; GoneObjects; offset >= file.getSize(); true
          """)
  @Tag("long")
  void mutantIsCaught(Scene scene, String type, String right, String wrong) {
    Patch.of("io.lockstep.metadata.server.sets." + type, right, wrong)
        .assertCaughtBy(() -> new RestoredNamesTest().passes(scene));
  }

  private void play(Scene scene, int level) {
    Variants variants = Variants.production().withFirstLevel(level);
    variants.withPeers((role, peers) -> delays.delaying(peers));
    try (SizeCase started =
        scene.compareTo(Scene.LARGE) >= 0
            ? new SizeCase(1, 2, 1, variants.withTinySets().withSegments(BLOCK))
            : new SizeCase(1, 3, variants)) {
      it = started;
      scene.steps.accept(this);
    }
  }

  private void onlyDeletedAndReplacedFilesLoseTheirNames() {
    change(vfs -> {
      for (String each : List.of("deleted", "replaced", "emptied", "same")) {
        save(vfs, top(), each, 0, "old");
      }
      vfs.link(ROOT, inode(vfs, "deleted"), top(), name("link"));
      save(vfs, top(), "empty", 0, "");
      vfs.setAttributes(ROOT, save(vfs, top(), "sparse", 0, ""), new AttributeChange().size(3));
    });
    long backup = backUp();
    long[] fresh = new long[1];
    change(vfs -> {
      vfs.unlink(ROOT, top(), name("deleted"));
      vfs.unlink(ROOT, top(), name("link"));
      vfs.unlink(ROOT, top(), name("replaced"));
      fresh[0] = save(vfs, top(), "replaced", 0, "new");
      vfs.setAttributes(ROOT, inode(vfs, "emptied"), new AttributeChange().size(0));
    });
    for (int restores = 0; restores < 2; restores++) {
      it.restore(backup);
      assertThat(files())
          .isEqualTo(
              Map.of(
                  "file",
                  "",
                  "same",
                  "old",
                  "emptied",
                  "",
                  "empty",
                  "",
                  "sparse",
                  "...",
                  "lost+found/inode-" + fresh[0],
                  "new"));
      assertThat(listed()).containsExactlyInAnyOrder("deleted", "link", "replaced");
    }
    Reply status = ask(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()));
    assertThat(status.getClusterStatus().getVolumes(0).getFoundFiles().getCount()).isEqualTo(1);
    assertThat(ask(Request.newBuilder().setListEvents(ListEvents.getDefaultInstance())).toString())
        .containsOnlyOnce("files-lost");
    assertThat(listedInStatus()).isEqualTo(3);
    change(vfs -> {
      long list = vfs.lookup(inode(vfs, "lost+found"), name("missing")).getInode();
      for (String each : BehindCase.list(it.first.mount, list)) {
        if (!each.startsWith(".")) {
          vfs.unlink(ROOT, list, name(each));
        }
      }
    });
    it.pass(2);
    assertThat(listedInStatus()).isZero();
  }

  private void flagsAndDelegationsKeepNoLostName() {
    InodeFlags immutable = new InodeFlags(InodeFlags.IMMUTABLE);
    change(vfs -> {
      long closed = vfs.makeDirectory(ROOT, top(), name("closed"), 0755).getInode();
      save(vfs, vfs.makeDirectory(ROOT, top(), name("busy"), 0755).getInode(), "b", 0, "old");
      setFlags(vfs, save(vfs, closed, "a", 0, "old"), immutable);
      setFlags(vfs, closed, immutable);
    });
    long backup = backUp();
    change(vfs -> {
      long closed = inode(vfs, "closed");
      setFlags(vfs, closed, InodeFlags.NONE);
      setFlags(vfs, vfs.lookup(closed, name("a")).getInode(), InodeFlags.NONE);
      vfs.unlink(ROOT, closed, name("a"));
      vfs.unlink(ROOT, inode(vfs, "busy"), name("b"));
    });
    restoreWithoutDaemons(backup);
    change(vfs -> {
      for (int i = 0; i < 20; i++) {
        vfs.makeDirectory(ROOT, inode(vfs, "busy"), name("made" + i), 0755);
      }
    });
    it.restorePower();
    it.pass(20);
    assertThat(files()).containsOnlyKeys("file");
    assertThat(listed()).containsExactlyInAnyOrder("closed/a", "busy/b");
    change(
        vfs -> assertThat(InodeFlags.of(vfs.lookup(top(), name("closed")))).isEqualTo(immutable));
  }

  private void fileThatWasOpenedBeforeItsSetFails() {
    long[] file = new long[1];
    change(vfs -> file[0] = save(vfs, top(), "deleted", 0, "old"));
    long backup = backUp();
    change(vfs -> vfs.unlink(ROOT, top(), name("deleted")));
    restoreWithoutDaemons(backup);
    it.first.start(program -> content(program.mount.vfs(), file[0]));
    it.pass(1);
    it.restorePower();
    assertThat(it.first.await()).as("the read").isIn(ErrorCode.NOT_FOUND, ErrorCode.STALE_HANDLE);
  }

  private void newLeaderGoesOnWithTheList() {
    int links = 600;
    change(vfs -> {
      long file = save(vfs, top(), "0", 0, "old");
      for (int i = 1; i < links; i++) {
        vfs.link(ROOT, file, top(), name("" + i));
      }
    });
    long backup = backUp();
    change(vfs -> {
      for (int i = 0; i < links; i++) {
        vfs.unlink(ROOT, top(), name("" + i));
      }
    });
    restoreWithoutDaemons(backup);
    it.restorePower();
    MasterNodes masters = it.cluster.masters();
    it.cluster.await("the first name to go", 60, () -> masters.inodeInRoot("0").isEmpty());
    assertThat(masters.inodeInRoot("99")).as("the last name").isPresent();
    it.loseMaster(1);
    it.pass(20);
    assertThat(files()).containsOnlyKeys("file");
    assertThat(listed()).hasSize(links).doesNotHaveDuplicates();
  }

  private void largeFileThatWasDeletedLeavesNothing() {
    grow(0, PIECES);
    long backup = backUp();
    change(vfs -> vfs.unlink(ROOT, top(), name("large")));
    it.pass(12);
    it.restore(backup);
    assertThat(files()).containsOnlyKeys("file");
    assertThat(listed()).containsExactly("large");
  }

  /** The set that knows of the truncation returns last. */
  private void largeFileThatWasTruncatedKeepsItsName() {
    long file = grow(0, PIECES);
    long backup = backUp();
    long[] set = new long[1];
    change(vfs -> {
      vfs.setAttributes(ROOT, file, new AttributeChange().size(1));
      set[0] = vfs.setAttributes(ROOT, file, new AttributeChange().size(PIECES * BLOCK)).getSet();
    });
    it.pass(24);
    StorageNode ofHead = it.cluster.members(it.cluster.masters().config(set[0])).getFirst();
    ofHead.kill(false);
    it.restore(backup);
    ofHead.start();
    it.pass(30);
    assertThat(files()).isEqualTo(Map.of("file", "", "large", "x....."));
    assertThat(listed()).isEmpty();
  }

  /** A snapshot keeps the older pieces of the deleted file. */
  private void largeFileThatLacksPiecesGetsAnotherName() {
    long file = grow(0, PIECES / 2);
    CreateSnapshot.Builder snapshot = CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME);
    ask(Request.newBuilder().setCreateSnapshot(snapshot.setName("s")));
    grow(PIECES / 2, PIECES);
    long backup = backUp();
    change(vfs -> vfs.unlink(ROOT, top(), name("large")));
    it.pass(12);
    it.restore(backup);
    assertThat(files()).containsOnlyKeys("file", "inode-" + file + ".incomplete");
    assertThat(files().get("inode-" + file + ".incomplete")).hasSize(PIECES).contains("x", ".");
    assertThat(listed()).containsExactly("large");
  }

  private void largeFileWhoseDeletionWasUnderWayGetsAnotherName() {
    long file = grow(0, PIECES);
    long backup = backUp();
    Delays.Delay deletion =
        delays.delay((to, request) -> request.getDeleteObjects().getInodesList().contains(file));
    change(vfs -> vfs.unlink(ROOT, top(), name("large")));
    it.pass(24);
    it.master().host().crash();
    delays.drop(deletion);
    it.restore(backup);
    assertThat(files()).containsOnlyKeys("file", "inode-" + file + ".incomplete");
    assertThat(files().get("inode-" + file + ".incomplete")).startsWith("x").contains(".");
    assertThat(listed()).containsExactly("large");
  }

  private interface Change {
    void run(Vfs vfs) throws Outcome;
  }

  private void change(Change change) {
    it.first.run(program -> change.run(program.mount.vfs()));
  }

  private long top() {
    return it.cluster.masters().volume().getRoot();
  }

  private long inode(Vfs vfs, String inRoot) throws Outcome {
    return vfs.lookup(top(), name(inRoot)).getInode();
  }

  private static void setFlags(Vfs vfs, long inode, InodeFlags flags) throws Outcome {
    vfs.setAttributes(ROOT, inode, new AttributeChange().flags(flags));
  }

  private static long save(Vfs vfs, long directory, String called, long offset, String text)
      throws Outcome {
    var file = vfs.files().create(ROOT, directory, name(called), 0644, OpenMode.READ_WRITE);
    if (!text.isEmpty()) {
      vfs.files().write(file.handle(), offset, ByteBuffer.wrap(text.getBytes(UTF_8)), false);
    }
    vfs.files().fsync(file.handle(), true);
    vfs.files().release(file.handle());
    return file.attributes().getInode();
  }

  /** Slowly, so that the pieces spread over several sets. */
  private long grow(int from, int to) {
    long[] file = new long[1];
    for (long piece = from; piece < to; piece++) {
      long offset = piece * BLOCK;
      change(vfs -> file[0] = save(vfs, top(), "large", offset, "x"));
      it.pass(2);
    }
    assertThat(it.cluster.masters().configs()).hasSizeGreaterThan(1);
    return file[0];
  }

  private long backUp() {
    it.pass(12);
    return it.cluster.masters().appliedIndex();
  }

  private void restoreWithoutDaemons(long backup) {
    it.pass(12);
    it.cutPower();
    it.restore(backup);
  }

  private Reply ask(Request.Builder request) {
    CompletableFuture<Reply> answer = it.order(request);
    it.cluster.await("an answer", 60, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
    return answer.join();
  }

  private long listedInStatus() {
    Reply status = ask(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()));
    return status.getClusterStatus().getVolumes(0).getLostNames().getCount();
  }

  /** By path, the bytes of a small file, or the first of each piece. A dot stands for a zero. */
  private Map<String, String> files() {
    Map<String, String> files = tree();
    files.keySet().removeIf(path -> path.startsWith(LIST));
    return files;
  }

  private List<String> listed() {
    List<String> paths = new ArrayList<>();
    tree()
        .forEach((path, target) -> {
          if (path.startsWith(LIST)) {
            paths.add(target.substring("../../".length()));
          }
        });
    return paths;
  }

  private Map<String, String> tree() {
    Map<String, String> tree = new TreeMap<>();
    it.second.run(program -> addTree(program.mount, top(), "", tree));
    return tree;
  }

  private static void addTree(
      MountNode mount, long directory, String prefix, Map<String, String> tree) throws Outcome {
    Vfs vfs = mount.vfs();
    for (String each : BehindCase.list(mount, directory)) {
      Attributes entry = each.startsWith(".") ? null : vfs.lookup(directory, name(each));
      if (entry == null) {
        continue;
      }
      if (entry.getType() == FileType.DIRECTORY) {
        addTree(mount, entry.getInode(), prefix + each + "/", tree);
      } else if (entry.getType() == FileType.SYMLINK) {
        tree.put(prefix + each, vfs.readLink(entry.getInode()).toStringUtf8());
      } else {
        tree.put(prefix + each, content(vfs, entry.getInode()));
      }
    }
  }

  private static String content(Vfs vfs, long inode) throws Outcome {
    long handle = vfs.files().open(ROOT, inode, OpenMode.READ);
    ByteBuffer bytes = ByteBuffer.allocate(PIECES * BLOCK);
    int size = vfs.files().read(handle, 0, bytes);
    vfs.files().release(handle);
    StringBuilder text = new StringBuilder();
    for (int at = 0; at < size; at += size > BLOCK ? BLOCK : 1) {
      text.append(bytes.get(at) == 0 ? '.' : (char) bytes.get(at));
    }
    return text.toString();
  }
}
