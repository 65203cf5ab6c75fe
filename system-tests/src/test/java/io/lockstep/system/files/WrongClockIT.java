package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.FakeClock;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A real mount whose process has a wrong clock, by libfaketime, still gives right times (P27). */
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Tag("long")
@Needs(FUSE)
class WrongClockIT extends ClusterCase {
  private static final String ROLE = "mount-wrong-clock";

  private static final String PROGRAM =
      """
      import fcntl, mmap, os, subprocess, sys, time
      right, wrong, clock = sys.argv[1:]
      os.mkdir(right)
      os.chdir(wrong)
      plain = os.open("source", os.O_RDWR | os.O_CREAT)
      direct = os.open("source", os.O_RDWR | os.O_DIRECT)
      fcntl.flock(plain, fcntl.LOCK_EX)

      def mapped():
          with mmap.mmap(plain, 1) as page:
              page[0] ^= 1
              page.flush()

      def check(name, change):
          before = os.stat(name).st_ctime_ns
          start = time.time_ns()
          change()
          here, there = ((s.st_mtime_ns, s.st_ctime_ns) for s in map(os.stat, (name, f"{right}/{name}")))
          assert here == there, (here, there)
          assert all(max(before, start - 60 * 10**9) < t <= time.time_ns() for t in here), (before, start, here)

      def make(*more):
          return subprocess.run(["make", "-sC", right, "-f-", *more], input=b"out: source; touch out").returncode

      for offset in "+30d", "-1h":
          with open(clock + ".new", "w") as file:
              print(offset, file=file)
          os.rename(clock + ".new", clock)
          time.sleep(2.1 if offset == "-1h" else 0)  # libfaketime keeps the offset for up to 2 s
          for change in (
              lambda: os.write(plain, b"a"),
              lambda: os.pwrite(direct, mmap.mmap(-1, 4096), 0),
              mapped,
              lambda: (os.write(plain, b"b"), os.utime(plain)),
              lambda: os.posix_fallocate(plain, 0, 8192),
              lambda: os.ftruncate(plain, 1),
          ):
              assert make() == 0 and make("-q") == 0
              check("source", change)
              assert make("-q") == 1, "make misses an edit"
          os.mkdir(offset)
          check(offset, lambda: [os.symlink("x", f"{offset}/{n}") for n in range(20)])
      """;

  @Test
  void changesGetTheLeadersTimeAndMakeSeesThem() throws Exception {
    Path right = own(mounted(TestCluster.MOUNT));
    Path clock = Files.writeString(cluster.top().resolve("clock"), "+30d\n");
    cluster.setEnvironment(ROLE, FakeClock.variables("FAKETIME_TIMESTAMP_FILE", clock.toString()));
    Path wrong = own(cluster.mount(ROLE, VOLUME));
    try {
      TestCluster.shell("grep -q libfaketime /proc/$1/maps", cluster.process(ROLE).pid());
      TestCluster.shell(
          "python3 -c \"$@\"", PROGRAM, right.resolve("clocks"), wrong.resolve("clocks"), clock);
    } finally {
      cluster.stop(ROLE);
    }
  }
}
