package io.lockstep.system.crowd;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.system.rig.Threads;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The mounts of one volume. Each holds a lock on a file of its own, and writes there before each
 * scene, so that {@link #assertUnharmed} can tell what a scene has cost it. Confined to the thread
 * of its {@link Site}.
 */
final class Crowd implements AutoCloseable {
  private static final Duration JOB_TIME = Duration.ofMinutes(5);

  /** What a program does on one mount. */
  interface Job {
    void run(BareMount mount) throws Exception;
  }

  final Site site;
  final String volume;
  final List<BareMount> mounts = new ArrayList<>();
  private int made;

  // As they were before the scene.
  private List<Long> sessions;
  private Map<Long, Long> epochs;
  private long failedAllocations;
  private Map<String, Duration> cpu;
  private long beganNs;

  Crowd(Site site, String volume) throws Exception {
    this.site = site;
    this.volume = volume;
    site.cluster.createVolume(volume, Site.STORAGES);
  }

  void grow(int count) throws Exception {
    mounts.addAll(mount(count));
  }

  /** Returns further mounts, which are not part of the crowd. */
  List<BareMount> mount(int count) throws Exception {
    List<BareMount> more = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      BareMount mount = new BareMount(site, volume, made++);
      // In a directory of its own, because a shared one is the subject of a scene.
      mount.held = mount.create(mount.mkdir(mount.root(), "home-" + mount.index), "held");
      assertThat(mount.lock(mount.held, true)).isEqualTo(ErrorCode.OK);
      // Connects to the members. Here, all mounts would share two cores for their handshakes.
      mount.writeHeld();
      mount.sync(mount.held);
      more.add(mount);
    }
    return more;
  }

  BareMount first() {
    return mounts.get(0);
  }

  /** Runs a job on all mounts at once. */
  void each(Job job) {
    each(mounts, job);
  }

  static void each(List<BareMount> mounts, Job job) {
    start(mounts, job).run();
  }

  /** Begins a job on these mounts at once. The result waits for its end, and fails if it has. */
  static Runnable start(List<BareMount> mounts, Job job) {
    CountDownLatch go = new CountDownLatch(1);
    AtomicBoolean killed = new AtomicBoolean();
    Threads programs = new Threads();
    for (BareMount mount : mounts) {
      programs.start(
          "the program on mount " + mount.index,
          () -> {
            go.await();
            mount.run(job, killed::get);
          });
    }
    go.countDown();
    return () -> {
      try {
        programs.join(JOB_TIME);
      } finally {
        killed.set(true);
      }
    };
  }

  // ---- before and after a scene

  void prepare() throws Exception {
    each(BareMount::writeHeld);
    // The post-ops of these writes, and of the last scene, must not count for the next one.
    site.cluster.awaitRest();
    sessions = mounts.stream().map(BareMount::session).toList();
    epochs = epochs();
    failedAllocations = site.failedAllocations();
    beginCounting();
  }

  /** What a scene has done so far was only its preparation. */
  void beginCounting() throws IOException {
    mounts.forEach(mount -> mount.messages.reset());
    cpu = site.cpu();
    beganNs = System.nanoTime();
  }

  Cost cost(String leader) throws IOException {
    Map<String, Long> byKind = new TreeMap<>();
    for (BareMount mount : mounts) {
      mount.messages.byKind().forEach((kind, count) -> byKind.merge(kind, count, Long::sum));
    }
    Map<String, Duration> used = new HashMap<>(site.cpu());
    used.replaceAll((role, time) -> time.minus(cpu.getOrDefault(role, Duration.ZERO)));
    return new Cost(
        mounts.size(),
        Duration.ofNanos(System.nanoTime() - beganNs),
        byKind,
        used.getOrDefault(leader, Duration.ZERO),
        Site.storages().stream()
            .map(role -> used.getOrDefault(role, Duration.ZERO))
            .reduce(Duration.ZERO, Duration::plus));
  }

  void assertSameSessions() {
    long lost =
        IntStream.range(0, mounts.size())
            .filter(i -> mounts.get(i).session() != sessions.get(i))
            .count();
    assertThat(lost).as("living mounts that have lost their sessions").isZero();
  }

  /** Each mount finds the lock of its neighbour held, and reads that one's last write. */
  void assertUnharmed() throws Exception {
    site.assertAllRun();
    assertThat(site.failedAllocations() - failedAllocations).as("OutOfMemoryErrors").isZero();
    each(mount -> {
      assertThat(mount.vfs.locks().owesLoss(mount.held.handle())).as("a lost lock").isFalse();
      BareMount next = mounts.get((mount.index + 1) % mounts.size());
      BareMount.Open file = mount.open(next.held.inode(), OpenMode.READ_WRITE);
      assertThat(mount.lock(file, false)).as("a held lock").isEqualTo(ErrorCode.WOULD_BLOCK);
      assertThat(mount.read(file, 0)).as("the last write").isEqualTo(next.written);
      mount.close(file);
    });
    assertThat(epochs())
        .as("the epochs of the sets, which rise when a member leaves the step")
        .containsAllEntriesOf(epochs);
  }

  private Map<Long, Long> epochs() throws Outcome {
    return first().sets().stream()
        .collect(Collectors.toMap(SetConfigMessage::getSet, SetConfigMessage::getEpoch));
  }

  @Override
  public void close() {
    each(BareMount::unmount);
  }
}
