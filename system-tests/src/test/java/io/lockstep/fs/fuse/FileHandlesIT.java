package io.lockstep.fs.fuse;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;
import static io.lockstep.fs.fuse.Posix.path;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import jnr.ffi.Pointer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests file handles as an NFS server uses them. A handle is made on one mount and opened on
 * another one, whose kernel side does not know the file. The same happens after a restart of a
 * mount, or when the kernel has forgotten the file.
 */
@Timeout(Await.TEST_SECONDS)
@Tag("long")
@Needs({ROOT, FUSE})
class FileHandlesIT {
  private static Scratch scratch;
  private static MountProcess process;
  private static Path here;
  private static int there;

  @BeforeAll
  static void mount() throws Exception {
    scratch = new Scratch();
    here = scratch.directory("here");
    Path other = scratch.directory("there");
    process = MountProcess.start(here.toString(), other.toString());
    there = Posix.open(other.toString(), Posix.O_RDONLY);
  }

  @AfterAll
  static void unmount() throws IOException {
    if (process != null) {
      C.close(there);
      process.close();
    }
    if (scratch != null) {
      scratch.close();
    }
  }

  private static Path make(String directory, String name) throws IOException {
    Path file = Files.createDirectories(here.resolve(directory)).resolve(name);
    return Files.writeString(file, name);
  }

  private static String read(Pointer handle) throws Posix.Failed {
    int fd = Posix.open(there, handle);
    String text = new String(Posix.pread(fd, 100, 0), java.nio.charset.StandardCharsets.UTF_8);
    check("close", C.close(fd));
    return text;
  }

  @Test
  void handleOpensTheFileAfterARename() throws Exception {
    Path file = make("from/below", "moved");
    Pointer handle = Posix.handle(file.toString());
    Files.createDirectories(here.resolve("to"));
    Files.move(file, here.resolve("to/renamed"));
    assertThat(read(handle)).isEqualTo("moved");
  }

  @Test
  void handleOfAHardLinkedFileOutlivesItsFirstName() throws Exception {
    Path file = make("links", "first");
    Pointer handle = Posix.handle(file.toString());
    Files.createLink(make("others", "x").resolveSibling("second"), file);
    Files.delete(file);
    assertThat(read(handle)).isEqualTo("first");
  }

  /** The kernel walks up to the root by "..", and then looks up the names on the way down. */
  @Test
  void handleOfADirectoryKnowsWhatIsAboveIt() throws Exception {
    Path file = make("one/two/three", "deep");
    Pointer handle = Posix.handle(file.getParent().toString());
    Files.move(here.resolve("one/two"), here.resolve("one/2"));
    int fd = Posix.open(there, handle);
    String self = "/proc/self/fd/" + fd;
    assertThat(Posix.list(self)).contains("deep".getBytes(java.nio.charset.StandardCharsets.UTF_8));
    assertThat(Files.readSymbolicLink(Path.of(self)).toString()).endsWith("/there/one/2/three");
    assertThat(Posix.stat(self + "/..").ino()).isEqualTo(Posix.stat(here + "/one/2").ino());
    check("close", C.close(fd));
  }

  @Test
  void handleOfADeletedFileIsStaleForEver() throws Exception {
    Path file = make("gone", "old");
    Pointer handle = Posix.handle(file.toString());
    Pointer directory = Posix.handle(file.getParent().toString());
    int open = Posix.open(file.toString(), Posix.O_RDONLY);
    Files.delete(file);
    assertThat(errnoOfOpening(handle)).as("while it is open elsewhere").isEqualTo(Posix.ESTALE);
    check("close", C.close(open));
    check("rmdir", C.rmdir(path(here + "/gone")));
    for (int i = 0; i < 100; i++) {
      make("young", "f" + i);
    }
    assertThat(errnoOfOpening(handle)).isEqualTo(Posix.ESTALE);
    assertThat(errnoOfOpening(directory)).isEqualTo(Posix.ESTALE);
  }

  private static int errnoOfOpening(Pointer handle) {
    Posix.Failed failed =
        catchThrowableOfType(Posix.Failed.class, () -> C.close(Posix.open(there, handle)));
    assertThat(failed).as("a deleted file was opened").isNotNull();
    return failed.errno();
  }
}
