package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Need;
import io.lockstep.core.Needs;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A shell in a mount namespace of its own mounts something there for each line that it reads. */
@Needs(Need.MOUNT_NAMESPACES)
class WatchedNamespacesTest {
  private final WatchedNamespaces namespaces = new WatchedNamespaces(TimeUnit.SECONDS.toNanos(60));
  private Process shell;
  private Path process;

  @BeforeEach
  void enter(@TempDir Path top) throws IOException {
    String script = "echo; while read -r line; do mount -t tmpfs none \"$0\"; echo; done";
    shell = new ProcessBuilder("unshare", "-rm", "sh", "-c", script, top.toString()).start();
    process = Path.of("/proc/" + shell.pid());
    assertThat(shell.getInputStream().read()).isEqualTo('\n');
  }

  @AfterEach
  void leave() throws InterruptedException {
    shell.destroy();
    shell.waitFor();
  }

  /** All other namespaces count as having our filesystem, so that the test keeps none alive. */
  private boolean isRead(WatchedNamespaces by, boolean hasOurs) {
    Set<Path> read = new HashSet<>();
    by.forEach(each -> read.add(each) && (hasOurs || !each.equals(process)));
    return read.contains(process);
  }

  private boolean isOpen() {
    for (File descriptor : new File("/proc/self/fd").listFiles()) {
      try {
        if (Files.readSymbolicLink(descriptor.toPath()).startsWith(process)) {
          return true;
        }
      } catch (IOException _) {
        // It was closed meanwhile.
      }
    }
    return false;
  }

  @Test
  void namespaceIsReadAgainOnlyAfterAChangeAndClosedAfterItsEnd() throws Exception {
    assertThat(isRead(namespaces, false)).isTrue();
    assertThat(isRead(namespaces, false)).isFalse();
    shell.getOutputStream().write('\n');
    shell.getOutputStream().flush();
    assertThat(shell.getInputStream().read()).isEqualTo('\n');
    assertThat(isRead(namespaces, false)).isTrue();
    assertThat(isOpen()).isTrue();

    leave();
    assertThat(isRead(namespaces, false)).isFalse();
    assertThat(isOpen()).isFalse();
  }

  @Test
  void namespaceWithOurFilesystemIsNotKeptAlive() {
    assertThat(isRead(namespaces, true)).isTrue();
    assertThat(isOpen()).isFalse();
    assertThat(isRead(namespaces, true)).isTrue();
  }

  @Test
  void filesAreClosedWhileAReaderHangs() {
    new WatchedNamespaces(0)
        .forEach(each -> {
          while (each.equals(process) && isOpen() && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(1_000_000);
          }
          return !each.equals(process);
        });
    assertThat(Thread.currentThread().isInterrupted()).as("the timeout has struck").isFalse();
  }

  @Test
  void filesAreClosedIfNoRoundFollows() {
    WatchedNamespaces brief = new WatchedNamespaces(0);
    assertThat(isRead(brief, false)).isTrue();
    while (isOpen() && !Thread.currentThread().isInterrupted()) {
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(isRead(brief, false)).isTrue();
  }
}
