package io.lockstep.fs.snapshots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.MemoryContents;
import io.lockstep.fs.vfs.MemoryMaster;
import io.lockstep.fs.vfs.MemoryVfs;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.replication.client.FileContent;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests what a mount shows in {@code .snapshots}. */
class SnapshotTreeTest {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final OpenMode NEW = new OpenMode(true, true, true, false, false);

  private final MemoryVfs memory = new MemoryVfs();
  private final MemoryMaster master = memory.master;
  private final Vfs vfs = memory.vfs();
  private final long root = master.root();

  @AfterEach
  void close() {
    memory.close();
  }

  private static ByteString name(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private long file(long parent, String name, String text) throws Outcome {
    Files.Created created = vfs.files().create(ROOT, parent, name(name), 0644, NEW);
    write(created.handle(), text);
    vfs.files().release(created.handle());
    return created.attributes().getInode();
  }

  private void write(long handle, String text) throws Outcome {
    ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
    vfs.files().write(handle, 0, bytes, false);
  }

  private void overwrite(long inode, String text) throws Outcome {
    long handle = vfs.files().open(ROOT, inode, OpenMode.READ_WRITE);
    write(handle, text);
    vfs.files().release(handle);
  }

  private String read(long handle) throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(100);
    int count = vfs.files().read(handle, 0, bytes);
    return new String(bytes.array(), 0, count, StandardCharsets.UTF_8);
  }

  private Attributes find(String... path) throws Outcome {
    Attributes found = vfs.attributes(root);
    for (String name : path) {
      found = vfs.lookup(found.getInode(), name(name));
    }
    return found;
  }

  private Map<String, Long> list(long directory) throws Outcome {
    return list(vfs, directory);
  }

  private static Map<String, Long> list(Vfs vfs, long directory) throws Outcome {
    Map<String, Long> found = new TreeMap<>();
    long handle = vfs.directories().open(directory);
    vfs.directories()
        .read(
            handle,
            0,
            true,
            (name, inode, type, next, attributes) -> {
              found.put(name.toStringUtf8(), inode);
              return true;
            });
    vfs.directories().release(handle);
    return found;
  }

  private static ErrorCode codeOf(ThrowingCallable call) {
    Outcome outcome = catchThrowableOfType(Outcome.class, call);
    assertThat(outcome).as("the call should fail").isNotNull();
    return outcome.code();
  }

  @Test
  void namesAndAttributesAreThoseOfTheSnapshot() throws Outcome {
    Attributes directory = vfs.makeDirectory(ROOT, root, name("d"), 0750);
    long file = file(directory.getInode(), "f", "four");
    vfs.symlink(ROOT, root, name("link"), name("d/f"));
    vfs.setXattr(ROOT, file, name("user.x"), name("1"), false, false);
    master.cut();
    overwrite(file, "longer than before");
    vfs.setXattr(ROOT, file, name("user.x"), name("2"), false, false);
    vfs.rename(ROOT, directory.getInode(), name("f"), root, name("moved"));
    vfs.removeDirectory(ROOT, root, name("d"));

    Attributes then = find(".snapshots", "cut-1", "d", "f");
    assertThat(then.getSize()).isEqualTo(4);
    assertThat(then.getInode()).isNotEqualTo(file).isNegative();
    assertThat(vfs.attributes(then.getInode())).isEqualTo(then);
    assertThat(vfs.byHandle(then.getInode())).isEqualTo(then);
    assertThat(vfs.getXattr(then.getInode(), name("user.x"))).isEqualTo(name("1"));
    assertThat(vfs.listXattr(ROOT, then.getInode())).containsExactly(name("user.x"));
    Attributes top = find(".snapshots", "cut-1");
    assertThat(vfs.readLink(find(".snapshots", "cut-1", "link").getInode())).isEqualTo(name("d/f"));
    Attributes inside = find(".snapshots", "cut-1", "d");
    assertThat(list(top.getInode()))
        .containsOnlyKeys(".", "..", "d", "link")
        .containsEntry("d", inside.getInode())
        .containsEntry("..", find(".snapshots").getInode());
    assertThat(list(inside.getInode()))
        .containsOnlyKeys(".", "..", "f")
        .containsEntry("..", top.getInode());
    assertThat(codeOf(() -> find(".snapshots", "cut-1", "moved"))).isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  void rootDoesNotListTheSnapshotsButFindsThem() throws Outcome {
    master.cut();
    master.cut();
    assertThat(list(root)).containsOnlyKeys(".", "..");
    Attributes all = find(".snapshots");
    assertThat(all.getType()).isEqualTo(FileType.DIRECTORY);
    assertThat(all.getMode()).isEqualTo(0555);
    assertThat(vfs.attributes(all.getInode())).isEqualTo(all);
    assertThat(list(all.getInode()))
        .containsOnlyKeys(".", "..", "cut-1", "cut-2")
        .containsEntry("..", root)
        .containsEntry("cut-2", find(".snapshots", "cut-2").getInode());
    assertThat(find(".snapshots", "..").getInode()).isEqualTo(root);
    assertThat(find(".snapshots", "cut-1", "..")).isEqualTo(all);
    assertThat(codeOf(() -> find(".snapshots", "unready"))).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(vfs.listXattr(ROOT, all.getInode())).isEmpty();
  }

  @Test
  void mountOfAMirrorShowsOnlyItsPairsAndALinkToTheLatest() throws Outcome {
    long top = VfsOptions.rootOfPairs(root);
    try (Vfs mirror = memory.mount(top)) {
      assertThat(list(mirror, top)).containsOnlyKeys(".", "..");
      assertThat(codeOf(() -> mirror.lookup(top, name("latest")))).isEqualTo(ErrorCode.NOT_FOUND);
      file(root, "f", "one");
      master.commit();
      long link = mirror.lookup(top, name("latest")).getInode();
      master.commit();
      file(root, "half", "a round");
      master.cut();

      Attributes latest = mirror.lookup(top, name("latest"));
      assertThat(list(mirror, top))
          .containsOnlyKeys(".", "..", "cut-1", "cut-2", "latest")
          .containsEntry("latest", latest.getInode());
      assertThat(mirror.attributes(latest.getInode())).isEqualTo(latest);
      assertThat(mirror.readLink(latest.getInode())).isEqualTo(name("cut-2"));
      assertThat(mirror.readLink(link)).as("a link never changes").isEqualTo(name("cut-1"));
      assertThat(mirror.listXattr(ROOT, link)).isEmpty();
      assertThat(codeOf(() -> mirror.getXattr(link, name("user.x"))))
          .isEqualTo(ErrorCode.NO_ATTRIBUTE);
      long pair = mirror.lookup(top, name("cut-2")).getInode();
      assertThat(list(mirror, pair)).containsOnlyKeys(".", "..", "f").containsEntry("..", top);
      assertThat(mirror.lookup(top, name("..")).getInode()).as("not the live tree").isEqualTo(top);
      assertThat(codeOf(() -> mirror.lookup(top, name("cut-3")))).isEqualTo(ErrorCode.NOT_FOUND);
      assertThat(codeOf(() -> mirror.makeDirectory(ROOT, top, name("d"), 0755)))
          .isEqualTo(ErrorCode.READ_ONLY);
    }
  }

  /** The file was copied and written after it was opened in the snapshot. */
  @Test
  void readThatFindsTheBytesOfALaterWriterIsRepeatedInTheCopy() throws Outcome {
    long file = file(root, "f", "old");
    long copy = file(root, "copy", "old");
    master.cut();
    int opened = master.asked(BodyCase.OPEN_INODE);
    long handle =
        vfs.files().open(ROOT, find(".snapshots", "cut-1", "f").getInode(), OpenMode.READ);
    assertThat(read(handle)).isEqualTo("old");
    assertThat(master.asked(BodyCase.OPEN_INODE)).as("without a lease").isEqualTo(opened);
    master.keep(file, copy);
    overwrite(file, "new and longer");
    assertThat(read(handle)).isEqualTo("old");
    vfs.files().release(handle);
  }

  /** It takes the bytes of the later writer for those of the snapshot. */
  @Test
  void mutantThatDoesNotAskAgainAfterAReadIsCaught() throws Outcome {
    assertThat(readWhileTheFileIsWritten(false)).isEqualTo("old");
    assertThat(readWhileTheFileIsWritten(true)).isEqualTo("new");
  }

  private String readWhileTheFileIsWritten(boolean mutant) throws Outcome {
    MemoryContents contents = new MemoryContents(master);
    MasterCalls calls =
        new MasterCalls(
            master, Threads.of(SystemClock.INSTANCE), Times.DEFAULT.operationNs(), null);
    SnapshotTree tree = new SnapshotTree(calls, contents, root);
    Attributes file = vfs.makeNode(ROOT, root, name("f" + mutant), FileType.REGULAR, 0644, 0);
    Attributes copy = vfs.makeNode(ROOT, root, name("c" + mutant), FileType.REGULAR, 0644, 0);
    for (Attributes each : List.of(file, copy)) {
      FileContent content = contents.open(each);
      content.write(0, ByteBuffer.wrap(new byte[] {'o', 'l', 'd'}), Durability.RECEIVED, null);
    }
    String name = "cut-" + master.cut();
    long inode = find(".snapshots", name, "f" + mutant).getInode();
    AttributesReply found = tree.ask(inode);
    SnapshotFile.Place place =
        () -> new SnapshotFile.Location((mutant ? found : tree.ask(inode)).getObject(), 0);
    SnapshotFile open = new SnapshotFile(place, contents, inode, found);
    master.keep(file.getInode(), copy.getInode());
    contents
        .open(file)
        .write(0, ByteBuffer.wrap(new byte[] {'n', 'e', 'w'}), Durability.RECEIVED, null);
    ByteBuffer bytes = ByteBuffer.allocate(10);
    int count = open.read(0, bytes);
    return new String(bytes.array(), 0, count, StandardCharsets.UTF_8);
  }

  @Test
  void missingBytesAreAnErrorAndNoZeros() throws Outcome {
    long file = file(root, "f", "all of it");
    long half = file(root, "half", "all");
    master.cut();
    master.keep(file, half);
    long handle =
        vfs.files().open(ROOT, find(".snapshots", "cut-1", "f").getInode(), OpenMode.READ);
    assertThat(codeOf(() -> read(handle))).isEqualTo(ErrorCode.IO_ERROR);
    vfs.files().release(handle);
  }

  @Test
  void nothingInASnapshotCanBeChanged() throws Outcome {
    file(root, "f", "old");
    master.cut();
    long top = find(".snapshots", "cut-1").getInode();
    long file = find(".snapshots", "cut-1", "f").getInode();
    for (ThrowingCallable change :
        new ThrowingCallable[] {
          () -> vfs.makeDirectory(ROOT, top, name("d"), 0755),
          () -> vfs.makeDirectory(ROOT, root, name(".snapshots"), 0755),
          () -> vfs.makeDirectory(ROOT, find(".snapshots").getInode(), name("mine"), 0755),
          () -> vfs.removeDirectory(ROOT, root, name(".snapshots")),
          () -> vfs.removeDirectory(ROOT, find(".snapshots").getInode(), name("cut-1")),
          () -> vfs.unlink(ROOT, top, name("f")),
          () -> vfs.rename(ROOT, top, name("f"), root, name("g")),
          () -> vfs.rename(ROOT, root, name("f"), top, name("g")),
          () -> vfs.link(ROOT, file, root, name("g")),
          () -> vfs.setAttributes(ROOT, file, new AttributeChange().mode(0600)),
          () -> vfs.setAttributes(ROOT, file, new AttributeChange().size(0)),
          () -> vfs.setXattr(ROOT, file, name("user.x"), name("1"), false, false),
          () -> vfs.removeXattr(ROOT, file, name("user.x")),
          () -> vfs.access(ROOT, file, 2),
          () -> vfs.files().open(ROOT, file, OpenMode.READ_WRITE),
          () -> vfs.files().create(ROOT, top, name("g"), 0644, NEW),
        }) {
      assertThat(codeOf(change)).isEqualTo(ErrorCode.READ_ONLY);
    }
    assertThat(list(root)).containsOnlyKeys(".", "..", "f");
  }
}
