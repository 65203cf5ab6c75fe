package io.lockstep.linux;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_DIRECTORY;
import static io.lockstep.linux.Constants.O_NOFOLLOW;
import static io.lockstep.linux.Constants.SYS_GETDENTS64;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ru.serce.jnrfuse.ErrorCodes;

/** The binding, on the machine's own C library. Public for jnr-ffi. */
public class LibCTest {
  /** No C library has the second function. */
  public interface Newer {
    int getpid();

    int function_of_tomorrow();
  }

  @TempDir Path directory;

  @Test
  void everyDeclaredFunctionExists() {
    assertThat(FILES.close(-1)).isEqualTo(-1);
    assertThat(MountCalls.MOUNTS.poll(new int[2], 0, 0)).isZero();
    assertThat(ProcessCalls.PROCESSES.getuid()).isEqualTo(TreeCalls.TREES.geteuid());
  }

  @Test
  void missingFunctionIsRefusedBeforeItsFirstCall() {
    assertThatThrownBy(() -> LibC.bind(Newer.class))
        .isInstanceOf(UnsatisfiedLinkError.class)
        .hasMessage("the C library lacks function_of_tomorrow; use glibc 2.28 or newer");
  }

  @Test
  void failureNamesItsSubjectAndReason() {
    Path missing = directory.resolve("missing");
    assertThatThrownBy(() -> Statx.of(missing))
        .isInstanceOfSatisfying(
            FailedCall.class, e -> assertThat(e.errno()).isEqualTo(ErrorCodes.ENOENT()))
        .hasMessage(missing + ": no such file or directory");
  }

  @Test
  void eachThreadHasItsOwnErrno() throws Exception {
    FILES.close(-1);
    Thread.ofPlatform().start(() -> FILES.open(directory + "/missing", 0)).join();
    assertThat(Errno.last()).isEqualTo(ErrorCodes.EBADF());
  }

  @Test
  void flagsAreThoseOfThisProcessor() throws Exception {
    Path file = Files.createFile(directory.resolve("file"));
    Path link = Files.createSymbolicLink(directory.resolve("link"), file);
    assertThat(errnoOf(FILES.open(file.toString(), O_DIRECTORY))).isEqualTo(ErrorCodes.ENOTDIR());
    assertThat(errnoOf(FILES.open(link.toString(), O_NOFOLLOW))).isEqualTo(ErrorCodes.ELOOP());
  }

  @Test
  void callByNumberFillsArraysAndSetsErrno() throws Exception {
    Files.createFile(directory.resolve("entry"));
    byte[] page = new byte[4096];
    int fd = check(FILES.open(directory.toString(), O_DIRECTORY | O_CLOEXEC), directory);
    int size = FILES.syscall(SYS_GETDENTS64, fd, page, page.length);
    FILES.close(fd);
    assertThat(new String(page, 0, size, ISO_8859_1)).contains("entry\0");
    assertThat(errnoOf(FILES.syscall(SYS_GETDENTS64, -1, page, page.length)))
        .isEqualTo(ErrorCodes.EBADF());
  }

  private static int errnoOf(int result) {
    return result < 0 ? Errno.last() : 0;
  }
}
