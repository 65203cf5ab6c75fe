package io.lockstep.system.mounts;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;

/**
 * Programs that work on a mount whose process is killed or replaced. Each checks its own results.
 * Confined to the test, but for its counters.
 */
public final class HandoverLoad implements AutoCloseable {
  /** tar may fail with EIO. If it does not, all bytes and times must be right. */
  private static final String TAR =
      """
      export LC_ALL=C; cd "$1"; mkdir source
      for i in $(seq 12); do seq $((i * i * 300)) >source/$i; ln -s $i source/link-$i; done
      tar -cf source.tar --mtime=2020-02-02 source
      while [ -e source.tar ] && [ ! -e stop ]; do
        mkdir "$0/tar"
        if tar -xf source.tar -C "$0/tar" 2>errors; then tar -df source.tar -C "$0/tar"
        elif grep -vE 'Input/output error|Wrote only|previous errors' errors; then exit 1
        fi
        rm -r "$0/tar"
        sleep "$2"
      done
      """;

  private static final int FSYNC_EVERY = 50;

  /** A round of tar is far more work than the others, so it pauses for so many times as long. */
  private static final int TAR_PAUSES = 10;

  private interface Worker {
    void run(BooleanSupplier goOn) throws Exception;
  }

  private record Running(Future<?> end, AtomicLong rounds) {}

  private final Path here;
  private final Path there;
  private final Path scratch;
  private final Duration pause;
  private final Process tar;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Running> workers = new ArrayList<>();
  private final AtomicLong counted = new AtomicLong();
  private final AtomicLong errors = new AtomicLong();
  private volatile boolean stopped;

  /**
   * @param there a mount of the same volume that is left alone
   */
  public HandoverLoad(Path here, Path there, Path scratch) throws IOException {
    this(here, there, scratch, Duration.ZERO);
  }

  /** The same with a pause before each round of a program, which leaves CPU for new processes. */
  public HandoverLoad(Path here, Path there, Path scratch, Duration pause) throws IOException {
    this.pause = pause;
    this.here = here;
    this.there = there;
    this.scratch = scratch;
    Files.write(there.resolve("counter"), new byte[Long.BYTES]);
    tar =
        new ProcessBuilder(
                "sh",
                "-ec",
                TAR,
                here.toString(),
                scratch.toString(),
                Double.toString(TAR_PAUSES * pause.toMillis() / 1000.0))
            .redirectErrorStream(true)
            .redirectOutput(scratch.resolve("said").toFile())
            .start();
    start(this::appendDurably);
    start(this::appendBuffered);
    start(this::changeNames);
    start(goOn -> count(here, goOn));
    start(goOn -> count(there, goOn));
  }

  private void start(Worker worker) {
    AtomicLong rounds = new AtomicLong();
    BooleanSupplier goOn =
        () -> {
          rounds.incrementAndGet();
          LockSupport.parkNanos(pause.toNanos());
          return !stopped;
        };
    Callable<Void> work =
        () -> {
          worker.run(goOn);
          return null;
        };
    workers.add(new Running(threads.submit(work), rounds));
  }

  /**
   * Becomes true when each program has done a whole round from now on. Throws what a program has
   * thrown.
   */
  public Callable<Boolean> progress() {
    long[] before = workers.stream().mapToLong(worker -> worker.rounds.get()).toArray();
    return () -> {
      boolean all = true;
      for (int i = 0; i < before.length; i++) {
        Running worker = workers.get(i);
        if (worker.end.isDone()) {
          worker.end.get();
        }
        all &= worker.rounds.get() > before[i] + 1;
      }
      return all;
    };
  }

  /** How often the program with buffered writes has got EIO. */
  public long errors() {
    return errors.get();
  }

  private static FileChannel open(Path file, StandardOpenOption... more) throws IOException {
    Set<StandardOpenOption> options = EnumSet.of(StandardOpenOption.CREATE, more);
    options.add(StandardOpenOption.WRITE);
    return FileChannel.open(file, options);
  }

  private static ByteBuffer bytes(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(0, number);
  }

  private List<Long> numbers(String name, int offset) throws IOException {
    ByteBuffer all = ByteBuffer.wrap(Files.readAllBytes(there.resolve(name))).position(offset);
    List<Long> numbers = new ArrayList<>();
    while (all.hasRemaining()) {
      numbers.add(all.getLong());
    }
    return numbers;
  }

  private void appendDurably(BooleanSupplier goOn) throws IOException {
    long next = 0;
    try (FileChannel file =
        open(here.resolve("durable"), StandardOpenOption.APPEND, StandardOpenOption.SYNC)) {
      while (goOn.getAsBoolean()) {
        file.write(bytes(next++));
      }
    }
    assertThat(numbers("durable", 0)).isEqualTo(LongStream.range(0, next).boxed().toList());
  }

  private void appendBuffered(BooleanSupplier goOn) throws IOException {
    Set<Long> confirmed = new HashSet<>();
    // With this byte no write ends at the end of a page, after which two writes report a loss.
    try (FileChannel file =
        open(Files.write(here.resolve("buffered"), new byte[1]), StandardOpenOption.APPEND)) {
      for (long first = 0; goOn.getAsBoolean(); first += FSYNC_EVERY) {
        try {
          for (int i = 0; i < FSYNC_EVERY; i++) {
            file.write(bytes(first + i));
          }
          file.force(false);
          LongStream.range(first, first + FSYNC_EVERY).forEach(confirmed::add);
        } catch (IOException e) {
          assertThat(e).hasMessageContaining("Input/output error");
          errors.incrementAndGet();
        }
      }
    }
    List<Long> found = numbers("buffered", 1);
    // A lost write leaves zeros if a later one has arrived.
    assertThat(found.stream().filter(number -> number != 0)).isSorted().doesNotHaveDuplicates();
    found.forEach(confirmed::remove);
    assertThat(confirmed).as("confirmed by fsync, but missing").isEmpty();
  }

  /** Each of these calls fails if it is executed twice. */
  private void changeNames(BooleanSupplier goOn) throws IOException {
    while (goOn.getAsBoolean()) {
      Path directory = Files.createDirectory(here.resolve("names"));
      Path moved = Files.move(Files.createFile(directory.resolve("a")), directory.resolve("b"));
      Files.delete(Files.createLink(directory.resolve("c"), moved));
      Files.delete(moved);
      Files.delete(directory);
    }
  }

  private void count(Path mount, BooleanSupplier goOn) throws IOException {
    try (FileChannel file =
        open(mount.resolve("counter"), StandardOpenOption.READ, StandardOpenOption.SYNC)) {
      while (goOn.getAsBoolean()) {
        FileLock lock = file.lock();
        ByteBuffer number = bytes(0);
        file.read(number, 0);
        assertThat(number.getLong(0)).as("the counter on " + mount).isEqualTo(counted.get());
        file.write(bytes(counted.incrementAndGet()), 0);
        lock.release();
      }
    }
  }

  /** Ends the programs, and throws if one has found something wrong. */
  public void finish() throws Exception {
    stop();
    for (Running worker : workers) {
      Await.result(worker.end);
    }
    assertThat(Await.exit(tar)).as(Files.readString(scratch.resolve("said"))).isZero();
  }

  /** Waits for the programs after a failure, too, so that they do not disturb the next test. */
  @Override
  public void close() throws IOException {
    try {
      stop();
      threads.awaitTermination(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS);
      tar.waitFor(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (tar.isAlive()) {
        tar.descendants().forEach(ProcessHandle::destroyForcibly);
        tar.destroyForcibly();
      }
    }
  }

  private void stop() throws IOException {
    stopped = true;
    threads.shutdown();
    Files.writeString(scratch.resolve("stop"), "");
  }
}
