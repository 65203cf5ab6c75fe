package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Agent;
import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.MountSource;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.MountParts;
import io.lockstep.tools.process.MountProcess;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Request.BodyCase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Hangs the requests of real mounts. HungCallsTest does that for each kind on virtual time; this
 * test adds the kernel, which may make several requests of one system call. {@code -Dhung.kinds=}
 * picks kinds by a regular expression.
 *
 * <p>This process serves the mounts that its threads use. If it is killed meanwhile, it ends only
 * after {@code umount -f} of each of them.
 */
@Tag("soak")
@Needs(FUSE)
class HungCallsIT extends ClusterCase {
  private static final long CALL_MS = 35_000;
  private static final long UMOUNT_MS_MAX = 30_000;
  private static final int WRITERS = 4;
  private static final int BYTES = 256 << 10;

  private static final String KINDS = System.getProperty("hung.kinds", ".*");

  /** The others are sent only after faults, or for other mounts. */
  private static final int KINDS_SENT_MIN = KINDS.equals(".*") ? 25 : 1;

  /** The time of each system call that took 4 s or more. */
  private final Map<String, Long> slowMs = new ConcurrentSkipListMap<>();

  @BeforeAll
  static void start() throws Exception {
    start("hung", 1);
  }

  /** A mount in this process, whose requests of one kind get no answer. */
  private final class DeafMount implements MountParts {
    final BodyCase kind;
    final Path point;
    final Lifetime lifetime;
    final CountDownLatch ended = new CountDownLatch(1);
    volatile boolean hanging;
    volatile boolean hasHung;

    DeafMount(BodyCase kind) throws IOException {
      this.kind = kind;
      this.point = Files.createDirectory(cluster.top().resolve(kind.name()));
      this.lifetime = Lifetime.ofPart(ended::countDown);
    }

    /** On a volume of its own, because a mount reports members that do not answer. */
    void mount() throws Exception {
      String volume = "kind-" + kind.getNumber();
      cluster.createVolume(volume, 1);
      cluster.directory().records().mounting(point);
      MountSettings settings =
          new MountSettings(
              MountSource.parse(volume),
              point,
              List.of(cluster.directory().masterAddress()),
              cluster.directory().secretFile(),
              List.of("timeout=30s"),
              SECONDS.toNanos(30),
              null,
              null);
      MountProcess.start(settings, cluster.top().resolve("state"), this, lifetime);
      // Past the kernel's pages, so that a read has to ask the mount.
      int fd = Posix.open(point + "/cold", Posix.O_RDWR | Posix.O_CREAT | Posix.O_DIRECT);
      Posix.pwrite(fd, new byte[BYTES], 0);
      Posix.check("close", Posix.C.close(fd));
    }

    @Override
    public PeerDirectory peers(PeerDirectory peers, Agent agent) {
      return address ->
          (request, payload, timeoutNs, onReply) -> {
            if (hanging && request.getBodyCase() == kind) {
              hasHung = true;
              payload.release();
              agent.schedule(
                  timeoutNs,
                  () -> onReply.onReply(Replies.failure(ErrorCode.TIMED_OUT, ""), Payload.EMPTY));
            } else {
              peers.peer(address).call(request, payload, timeoutNs, onReply);
            }
          };
    }

    Void timed(String call, Callable<Long> syscall) throws Exception {
      long startNs = System.nanoTime();
      long result = syscall.call();
      long ms = NANOSECONDS.toMillis(System.nanoTime() - startNs);
      if (ms >= 4_000) {
        slowMs.merge(kind + " " + call, ms, Math::max);
      }
      Posix.check(call, result);
      return null;
    }
  }

  @Test
  void everySystemCallAndEveryUnmountEnds() throws Exception {
    List<DeafMount> mounts = new ArrayList<>();
    for (BodyCase kind : BodyCase.values()) {
      if (Permissions.senders(kind).contains(Role.CLIENT) && kind.name().matches(KINDS)) {
        mounts.add(new DeafMount(kind));
      }
    }
    try {
      for (DeafMount mount : mounts) {
        mount.mount();
      }
      runPrograms(mounts);
    } finally {
      mounts.forEach(mount -> mount.lifetime.end(0));
    }
    for (DeafMount mount : mounts) {
      MountPoint point = new MountPoint(mount.point);
      String what = mount.kind + " is unmounted";
      Promises.below(what, UMOUNT_MS_MAX, Await.until(what, () -> point.awaitUnmounted(0)));
    }
    for (DeafMount mount : mounts) {
      assertThat(mount.ended.await(Await.DEADLINE.toSeconds(), SECONDS))
          .as("the end of %s", mount.kind)
          .isTrue();
    }

    List<BodyCase> sent = mounts.stream().filter(m -> m.hasHung).map(m -> m.kind).toList();
    System.out.println("hung kinds: " + sent.size() + " of " + mounts.size() + " " + sent);
    assertThat(sent).hasSizeGreaterThanOrEqualTo(KINDS_SENT_MIN);
    slowMs.forEach((call, ms) -> Promises.within("hung " + call, CALL_MS, ms));
  }

  private static void runPrograms(List<DeafMount> mounts) throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<Void>> running = new ArrayList<>();
    for (DeafMount mount : mounts) {
      mount.hanging = true;
      new PosixPrograms(mount.point, mount::timed)
          .all()
          .forEach(program -> running.add(threads.submit(program)));
    }
    threads.shutdown();
    for (Future<Void> program : running) {
      Await.result(program);
    }
  }

  @Test
  void writersOfOneFileDoNotEachWaitTheWholeTime() throws Exception {
    Path file = cluster.mount("mount-writers", VOLUME, "soft").resolve("queued");
    List<Callable<Long>> writers = new ArrayList<>();
    for (int i = 0; i < WRITERS; i++) {
      int fd = Posix.open(file.toString(), Posix.O_RDWR | Posix.O_CREAT | Posix.O_SYNC);
      Posix.pwrite(fd, new byte[1], 0);
      writers.add(() -> msUntilAWriteFails(fd));
    }
    ExecutorService threads = Executors.newCachedThreadPool();
    cluster.freeze(TestCluster.MASTER);
    cluster.freeze(TestCluster.storage(1));
    try {
      for (Future<Long> writer : threads.invokeAll(writers)) {
        Promises.within("hung writer", CALL_MS, writer.get());
      }
    } finally {
      threads.shutdown();
      cluster.resume(TestCluster.MASTER);
      cluster.resume(TestCluster.storage(1));
    }
  }

  private static long msUntilAWriteFails(int fd) {
    long startNs = System.nanoTime();
    assertThatThrownBy(() -> Posix.pwrite(fd, new byte[1], 0)).isInstanceOf(Posix.Failed.class);
    long ms = NANOSECONDS.toMillis(System.nanoTime() - startNs);
    Posix.C.close(fd);
    return ms;
  }

  @Test
  void unmountsEndWhileNoDaemonAnswers() throws Exception {
    Path idle = cluster.mount("mount-idle", VOLUME);
    Path busy = cluster.mount("mount-busy", VOLUME);
    Process writer =
        new ProcessBuilder("dd", "if=/dev/zero", "of=" + busy + "/file", "oflag=sync").start();
    Await.until("the writer writes", () -> busy.resolve("file").toFile().length() > 0);
    List<String> daemons = List.of(TestCluster.MASTER, TestCluster.storage(1));
    try {
      for (String daemon : daemons) {
        cluster.freeze(daemon);
      }
      umount(busy, "--force");
      Await.exit(writer);
      umount(idle);
    } finally {
      for (String daemon : daemons) {
        cluster.resume(daemon);
      }
      writer.destroyForcibly();
    }
  }

  private static void umount(Path point, String... options) throws Exception {
    List<String> words = new ArrayList<>(List.of("umount", point.toString()));
    words.addAll(List.of(options));
    long startNs = System.nanoTime();
    Said said = TestCluster.run(Map.of(), words);
    long ms = NANOSECONDS.toMillis(System.nanoTime() - startNs);

    assertThat(said.exitCode()).as(said.err()).isZero();
    Promises.below("hung " + words, UMOUNT_MS_MAX, ms);
    assertThat(new MountPoint(point).isThere()).isFalse();
  }
}
