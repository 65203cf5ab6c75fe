package io.lockstep.fs.kernel;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.session.Waits;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Repairs the pages of a write that a read has overtaken (P12). The kernel fills and unlocks the
 * pages before it sends the write. If it drops them then, as it does at each open, a read brings
 * the old bytes back before the mount knows of the write.
 *
 * <p>Such a read comes from another thread, and after the previous write, since the kernel lets one
 * write at a time into the pages of a file.
 *
 * <p>Guarded by its concurrent maps. No wait is long, because a recall may wait for the pages of
 * its request.
 */
final class OvertakenWrites {
  private static final long WAIT_NS = TimeUnit.SECONDS.toNanos(1);
  private static final int READS_MAX = 16;
  private static final int FILES_MAX = 4096;

  /**
   * @param thread 0 = unknown, or several
   */
  private record Read(int thread, Range bytes, CompletableFuture<Void> answered) {
    boolean mayHaveOvertaken(Write write) {
      return (thread == 0 || thread != write.thread()) && bytes.overlaps(write.bytes());
    }

    Read with(Read other) {
      return new Read(
          thread == other.thread ? thread : 0,
          new Range(
              Math.min(bytes.offset(), other.bytes.offset()),
              Math.max(bytes.end(), other.bytes.end())),
          CompletableFuture.allOf(answered, other.answered));
    }
  }

  /** A write that is not stored and repaired yet. */
  private record Running(
      Write write, @Nullable ByteBuffer content, CompletableFuture<Void> ended) {}

  /** By node: the write through the pages. */
  private final Map<Long, Running> writes = new ConcurrentHashMap<>();

  private final Set<Running> writeBacks = ConcurrentHashMap.newKeySet();

  /** By node: the reads through the pages since the last write. */
  private final Map<Long, List<Read>> reads = new ConcurrentHashMap<>();

  private final KernelCache kernel;
  private final LongPredicate mayBeOpen;
  private final LongPredicate mayBeMapped;

  /** Rises if few files could be forgotten, so that not each new file searches all. */
  private volatile int forgetAt = FILES_MAX;

  OvertakenWrites(KernelCache kernel, LongPredicate mayBeOpen, LongPredicate mayBeMapped) {
    this.mayBeMapped = mayBeMapped;
    this.kernel = kernel;
    this.mayBeOpen = mayBeOpen;
  }

  /** Notes a read through the pages. The result is to be run when it is answered, or has failed. */
  Runnable beforeRead(int thread, long node, Range bytes) {
    Read read = new Read(thread, bytes, new CompletableFuture<>());
    reads.merge(node, List.of(read), OvertakenWrites::joined);
    if (reads.size() >= forgetAt) {
      // This leaves an entry that has changed since its test.
      reads.entrySet().removeIf(file -> !mayBeOpen.test(file.getKey()));
      forgetAt = Math.max(FILES_MAX, 2 * reads.size());
    }
    return () -> read.answered.complete(null);
  }

  /** Too many answered reads become one, with their gaps. */
  private static List<Read> joined(List<Read> earlier, List<Read> later) {
    List<Read> all = new ArrayList<>(earlier);
    all.addAll(later);
    if (all.size() <= READS_MAX) {
      return all;
    }
    Map<Boolean, List<Read>> byAnswered =
        all.stream().collect(Collectors.partitioningBy(read -> read.answered.isDone()));
    return Stream.concat(
            byAnswered.get(true).stream().reduce(Read::with).stream(),
            byAnswered.get(false).stream())
        .toList();
  }

  /** Runs the store of any write, and returns its result. */
  long store(Write write, @Nullable ByteBuffer content, Write.Store store) throws Outcome {
    return switch (write.route()) {
      case DIRECT -> store.run();
      case MAPPING -> storeMapped(write, content, store);
      case PAGES -> storePaged(write, content, store);
    };
  }

  private long storePaged(Write write, @Nullable ByteBuffer content, Write.Store store)
      throws Outcome {
    Running running =
        new Running(
            write,
            content == null || write.append() ? null : content.slice(),
            new CompletableFuture<>());
    writes.put(write.node(), running);
    try {
      if (overtaking(write) != null) {
        awaitWriteBacks(write);
      }
      long offset = store.run();
      Read read = overtaking(write);
      if (read != null) {
        OperationLog.phase("pages");
        // Or the lock of that read would be taken for this write's own.
        Waits.PARK.await(read.answered, WAIT_NS);
        kernel.dropWritten(write.node(), write.bytes(), WAIT_NS);
        if (mayBeMapped.test(write.node())) {
          kernel.awaitWriteBack(write.node(), WAIT_NS);
        }
      }
      return offset;
    } finally {
      writes.remove(write.node());
      reads.remove(write.node());
      running.ended.complete(null);
    }
  }

  private @Nullable Read overtaking(Write write) {
    List<Read> since = reads.get(write.node());
    return since == null || !kernel.rules().dropsOvertakenPages()
        ? null
        : since.stream()
            .filter(read -> read.mayHaveOvertaken(write))
            .reduce(Read::with)
            .orElse(null);
  }

  private void awaitWriteBacks(Write write) {
    for (Running other : writeBacks) {
      if (other.write.node() == write.node() && other.write.bytes().overlaps(write.bytes())) {
        Waits.PARK.await(other.ended, WAIT_NS);
      }
    }
  }

  /**
   * A store through a mapping may have dirtied the old page, whose write-back must not undo the
   * write.
   */
  private long storeMapped(Write mapped, @Nullable ByteBuffer content, Write.Store store)
      throws Outcome {
    Running own = new Running(mapped, null, new CompletableFuture<>());
    writeBacks.add(own);
    try {
      // Under the lock of the entry, so that the other request keeps its memory.
      writes.computeIfPresent(
          mapped.node(),
          (_, running) -> {
            if (content != null && running.content != null && overtaking(running.write) != null) {
              copy(running.content, running.write.bytes(), content.slice(), mapped.bytes());
            }
            return running;
          });
      return store.run();
    } finally {
      writeBacks.remove(own);
      own.ended.complete(null);
    }
  }

  private static void copy(ByteBuffer source, Range from, ByteBuffer target, Range to) {
    if (from.overlaps(to)) {
      Range both = from.narrowedTo(to.offset(), to.end());
      target.put(
          (int) (both.offset() - to.offset()),
          source,
          (int) (both.offset() - from.offset()),
          (int) both.length());
    }
  }

  /**
   * To be called before the kernel is told a size. It may count a write whose page still has zeros.
   */
  void awaitRepair(long node, long size) {
    Running running = writes.get(node);
    if (running != null
        && running.write.bytes().end() == size
        && overtaking(running.write) != null) {
      Waits.PARK.await(running.ended, WAIT_NS);
    }
  }
}
