package io.lockstep.repro;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * What the threads of a storm do to one volume. Many work in it at once, each with a file of its
 * own, and check that the file has what they fsynced last. One at a time unmounts the volume and
 * mounts it again. The others keep away meanwhile, or they would write below the mount point.
 */
final class StormVolume {
  private static final int FILE_BYTES = 64 << 10;
  private static final long TURN_MS = 1_000;

  private final String name;
  private final Path point;
  private final ScratchMounts host;
  private final StormWatch watch;
  private final ReadWriteLock turns = new ReentrantReadWriteLock(true);

  /** The seed of the bytes that each file must have. */
  private final Map<Path, Long> seeds = new ConcurrentHashMap<>();

  StormVolume(String name, Path point, ScratchMounts host, StormWatch watch) {
    this.name = name;
    this.point = point;
    this.host = host;
    this.watch = watch;
  }

  void mount() throws IOException {
    watch.time(watch.mounts(), "mount of " + name, () -> host.ask(name, StormOrder.MOUNT));
  }

  void unmount(StormOrder how) throws IOException {
    String what = "unmount of " + name + " (" + how.name().toLowerCase(Locale.ROOT) + ")";
    watch.time(watch.unmounts(), what, () -> host.ask(name, how));
  }

  /** Has all processes load the classes that a file needs. No call is timed. */
  void warmUp() throws IOException {
    Path file = point.resolve("first");
    write(file, 0);
    Files.readAllBytes(Files.move(file, point.resolve("second"), StandardCopyOption.ATOMIC_MOVE));
  }

  /** Checks the file of this thread, and replaces it. Does nothing if the volume stays busy. */
  void maybeWork(int thread) throws IOException, InterruptedException {
    Path file = point.resolve("file-" + thread);
    Path next = point.resolve("next-" + thread);
    inTurn(
        turns.readLock(),
        () -> {
          check(file);
          long seed = ThreadLocalRandom.current().nextLong();
          watch.timeFile("writing " + next, () -> write(next, seed));
          watch.timeFile(
              "renaming " + next, () -> Files.move(next, file, StandardCopyOption.ATOMIC_MOVE));
          seeds.put(file, seed);
        });
  }

  /** Unmounts the volume and mounts it again. Does nothing if the volume stays busy. */
  void maybeRemount(StormOrder how) throws IOException, InterruptedException {
    inTurn(
        turns.writeLock(),
        () -> {
          if (how == StormOrder.LAZY || how == StormOrder.FORCE) {
            unmountInUse(how);
          } else {
            unmount(how);
          }
          mount();
        });
  }

  private void inTurn(Lock turn, StormWatch.Call work) throws IOException, InterruptedException {
    if (turn.tryLock(TURN_MS, TimeUnit.MILLISECONDS)) {
      try {
        if (!watch.hasFailed()) {
          work.run();
        }
      } finally {
        turn.unlock();
      }
    }
  }

  /** An open file outlasts a lazy unmount. After a forced one, its calls may fail, but must end. */
  private void unmountInUse(StormOrder how) throws IOException {
    Path file = point.resolve("open");
    check(file);
    seeds.remove(file);
    long seed = ThreadLocalRandom.current().nextLong();
    RandomAccessFile[] open = new RandomAccessFile[1];
    watch.timeFile("opening " + file, () -> open[0] = new RandomAccessFile(file.toFile(), "rw"));
    unmount(how);
    watch.timeFile(
        "writing " + file + " after the unmount",
        () -> {
          try (RandomAccessFile closing = open[0]) {
            write(closing, seed);
            seeds.put(file, seed);
          } catch (IOException e) {
            if (how != StormOrder.FORCE) {
              throw e;
            }
          }
        });
  }

  private void check(Path file) throws IOException {
    Long seed = seeds.get(file);
    if (seed != null) {
      watch.timeFile(
          "reading " + file,
          () -> {
            if (!Arrays.equals(Files.readAllBytes(file), bytes(seed))) {
              watch.onViolation(
                  "reading " + file + ": it does not have the bytes that were fsynced");
            }
          });
    }
  }

  private static void write(Path file, long seed) throws IOException {
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      write(open, seed);
    }
  }

  private static void write(RandomAccessFile open, long seed) throws IOException {
    open.write(bytes(seed));
    open.getFD().sync();
  }

  private static byte[] bytes(long seed) {
    byte[] bytes = new byte[FILE_BYTES];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }
}
