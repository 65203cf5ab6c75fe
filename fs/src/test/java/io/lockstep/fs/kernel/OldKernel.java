package io.lockstep.fs.kernel;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.MemoryVfs;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.KernelCache.WriteBack;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * A model of what Linux 6.1 does with the first page of one file, on top of the production classes.
 * Direct reads and writes ignore the page. A write-back sends a copy, which arrives as late as it
 * may.
 */
final class OldKernel implements KernelCache.Invalidation, AutoCloseable {
  static final int PAGE = 4096;
  static final int READER = 7;
  static final OpenMode DIRECT = new OpenMode(true, true, false, false, true);
  static final OpenMode APPEND = new OpenMode(false, true, false, false, false, true);

  private static final Caller ROOT = Caller.getDefaultInstance();

  private final MemoryVfs memory = new MemoryVfs();
  private final Vfs vfs = memory.vfs();
  private final KernelCache notices;
  final KernelCaches caches;
  final long node;
  final long plain;

  /** A drop waits for this. */
  final Semaphore pageLock = new Semaphore(1);

  /** These run in each direct write. */
  Step afterStore = () -> {};

  Step atAnswer = () -> {};

  /** For so many looks of the mount, the kernel is at its limit and holds the copy back. */
  int crowdedLooks;

  boolean writesBackItself;
  boolean awaitsCopies = true;

  /** The ranges whose drops have ended. */
  final Queue<Range> drops = new ConcurrentLinkedQueue<>();

  private byte @Nullable [] page;
  private byte @Nullable [] copy;
  private boolean dirty;
  private long size;

  interface Step {
    void run() throws Outcome;
  }

  OldKernel(CoherenceRules rules) throws Outcome {
    notices = new KernelCache(this, Thread::start, rules);
    caches = new KernelCaches(vfs, notices, 0, () -> false, any -> true);
    notices.start();
    KernelCaches.NewFile file =
        caches.create(
            ROOT,
            Nodes.ROOT,
            ByteString.copyFromUtf8("f"),
            0644,
            OpenMode.READ_WRITE,
            existing -> false);
    node = file.answer().node();
    plain = file.handle();
  }

  long open(OpenMode mode) throws Outcome {
    page = null;
    return caches.open(0, 0, ROOT, node, mode);
  }

  void grow(long to) throws Outcome {
    caches.allocate(plain, 0, to, false, false, false);
  }

  String read() throws Outcome {
    if (page == null) {
      page = ask(plain, false);
    }
    return text(page);
  }

  String readDirectly(long handle) throws Outcome {
    return text(ask(handle, true));
  }

  private byte[] ask(long handle, boolean direct) throws Outcome {
    ByteBuffer target = ByteBuffer.allocate(PAGE);
    Runnable ended = caches.beforeRead(READER, node, handle, new Range(0, PAGE), direct);
    caches.read(node, handle, 0, target, ReceivedBytes.UNWANTED, false);
    ended.run();
    return target.array();
  }

  private String text(byte[] bytes) {
    return new String(bytes, 0, (int) Math.min(size, PAGE), StandardCharsets.US_ASCII);
  }

  /** A direct write; the offset may be {@link Files#APPEND}. */
  void write(long handle, long offset, String text) throws Outcome {
    long from = offset == Files.APPEND ? size : offset;
    Range bytes = new Range(from, from + text.length());
    caches.write(
        new Write(0, node, handle, bytes, Route.DIRECT, offset == Files.APPEND),
        null,
        () -> {
          long at =
              vfs.files().write(handle, offset, StandardCharsets.US_ASCII.encode(text), false);
          afterStore.run();
          return at;
        },
        () -> {
          size(node, bytes.end());
          run(atAnswer);
        });
  }

  /** A write through the page, which is sent only after a step of others. */
  void writePage(int thread, String text, Step meanwhile) throws Outcome {
    read();
    StandardCharsets.US_ASCII.encode(text).get(page, 0, text.length());
    meanwhile.run();
    caches.write(
        new Write(thread, node, plain, new Range(0, text.length()), Route.PAGES, false),
        null,
        () -> vfs.files().write(plain, 0, StandardCharsets.US_ASCII.encode(text), false),
        () -> {});
  }

  void storeThroughMapping(int offset, char letter) throws Outcome {
    read();
    page[offset] = (byte) letter;
    dirty = true;
  }

  void beginWriteBack() {
    if (dirty) {
      copy = page.clone();
      dirty = false;
    }
  }

  void msync() {
    beginWriteBack();
    deliverCopy();
  }

  private void deliverCopy() {
    if (copy != null) {
      ByteBuffer bytes = ByteBuffer.wrap(copy, 0, (int) Math.min(size, PAGE));
      copy = null;
      Write write = new Write(0, node, plain, new Range(0, bytes.limit()), Route.MAPPING, false);
      run(() ->
          caches.write(write, null, () -> vfs.files().write(plain, 0, bytes, false), () -> {}));
    }
  }

  static void run(Step step) {
    try {
      step.run();
    } catch (Outcome e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void attributes(long node) {}

  @Override
  public void pages(long node, Range pages) {
    if (pages.offset() < PAGE) {
      pageLock.acquireUninterruptibly();
      if (dirty) {
        msync();
      }
      page = null;
      pageLock.release();
    }
    drops.add(pages);
  }

  @Override
  public boolean isAsleep(Thread caller) {
    return caller.getState() == Thread.State.WAITING;
  }

  @Override
  public void size(long node, long atLeast) {
    size = Math.max(size, atLeast);
  }

  @Override
  public boolean writesBackBeforeBypass() {
    return writesBackItself;
  }

  @Override
  public WriteBack awaitWriteBack(long node, long timeoutNs) {
    if (crowdedLooks > 0) {
      crowdedLooks--;
      return WriteBack.UNSURE;
    }
    if (awaitsCopies) {
      deliverCopy();
    }
    return WriteBack.DONE;
  }

  @Override
  public void close() {
    pageLock.release();
    notices.stop();
    memory.close();
  }
}
