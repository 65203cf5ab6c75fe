package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A user opens files and directories until the mount refuses. Another user still works. */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Needs({FUSE, ROOT})
class LeakingUserIT extends ClusterCase {
  private static final String ROLE = "mount-leaking-user";

  /** A process may have few descriptors, so each child leaks 900, and then stays. */
  private static final String PROGRAM =
      """
      import errno, os, signal, sys
      os.chdir(sys.argv[1])
      os.chmod(".", 0o1777)
      os.umask(0)
      os.mkdir("photos")
      for i in range(600):
          os.close(os.open(f"photos/{i}.jpg", os.O_CREAT, 0o666))
      children = []

      def as_user(uid, work):
          answers, answer = os.pipe()
          if (pid := os.fork()) == 0:
              try:
                  os.setuid(uid)
                  os.write(answer, str(work()).encode())
                  signal.alarm(600)
                  signal.pause()
              finally:
                  os._exit(1)
          children.append(pid)
          os.close(answer)
          with open(answers, "rb", buffering=0) as pipe:
              return int(pipe.read(20))

      def leak(open_one):
          kept, total = [], 0
          def some():
              try:
                  while len(kept) < 900:
                      kept.append(open_one(total + len(kept)))
              except OSError as e:
                  assert e.errno == errno.ENFILE, e
              return len(kept)
          while count := as_user(54321, some):
              total += count
          return total

      def directory(number):
          listing = os.scandir("photos")
          if number % 10 == 0:
              next(listing)
          return listing

      def file(number):
          return os.open(f"photos/{number % 600}.jpg", os.O_RDONLY)

      def work():
          with open("own", "w") as own:
              own.write("bytes")
              own.flush()
              os.fsync(own.fileno())
          return len(os.listdir("photos"))

      try:
          directories, files = leak(directory), leak(file)
          assert directories >= 10_000 and files >= 50_000, (directories, files)
          print(as_user(54322, work))
      finally:
          for pid in children:
              os.kill(pid, signal.SIGKILL)
          for pid in children:
              os.waitpid(pid, 0)
      """;

  @Test
  void onlyTheLeakingUserIsRefused() throws Exception {
    Path directory = own(cluster.mount(ROLE, VOLUME));
    try {
      assertThat(TestCluster.shell("python3 -c \"$@\"", PROGRAM, directory).strip())
          .isEqualTo("600");
    } finally {
      cluster.stop(ROLE);
    }
  }
}
