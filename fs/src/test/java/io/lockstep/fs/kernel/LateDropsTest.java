package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.MemoryVfs;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Another mount has cut a file, and a program appends to it through the pages, while a drop is
 * under way. If its notice followed the answer, the kernel could ignore the end that the next read
 * finds, and show zeros behind it.
 */
class LateDropsTest {
  private static final Range AT_OLD_END = new Range(81_920, 94_208);

  /** A drop that gets a processor only once the mount has looked at it, or has answered. */
  private static final class SlowDrop implements KernelCache.Invalidation {
    private final List<String> events = new CopyOnWriteArrayList<>();
    private final CompletableFuture<Void> mayRun = new CompletableFuture<>();
    private final boolean meetsLockedPage;

    SlowDrop(boolean meetsLockedPage) {
      this.meetsLockedPage = meetsLockedPage;
    }

    @Override
    public void pages(long node, Range pages) {
      mayRun.join();
      events.add("drop");
    }

    @Override
    public boolean isAsleep(Thread caller) {
      events.add("look");
      if (!meetsLockedPage) {
        mayRun.complete(null);
      }
      return meetsLockedPage;
    }

    void answer() {
      events.add("answer");
      mayRun.complete(null);
    }

    @Override
    public void attributes(long node) {}

    @Override
    public void size(long node, long atLeast) {}
  }

  @Test
  void appendIsAnsweredAfterASlowDrop() throws Outcome {
    assertThat(appendBeside(new SlowDrop(false))).containsSubsequence("drop", "answer");
  }

  @Test
  void appendDoesNotWaitForADropThatWaitsForIt() throws Outcome {
    assertThat(appendBeside(new SlowDrop(true))).containsExactly("look", "answer", "drop");
  }

  @Test
  @Tag("long")
  void answerThatOvertakesADropIsCaught() {
    Patch.of(SizeNotices.class, "kernel.awaitDrops(write.node(), SLOW_DROP_NS);", "")
        .assertCaughtBy(() -> new LateDropsTest().appendIsAnsweredAfterASlowDrop());
  }

  private static List<String> appendBeside(SlowDrop drop) throws Outcome {
    KernelCache kernel = new KernelCache(drop);
    kernel.start();
    try (MemoryVfs memory = new MemoryVfs()) {
      Files files = memory.vfs().files();
      KernelCaches caches = new KernelCaches(memory.vfs(), kernel, 0, () -> false, any -> true);
      KernelCaches.NewFile file =
          caches.create(
              Caller.getDefaultInstance(),
              Nodes.ROOT,
              ByteString.copyFromUtf8("f"),
              0644,
              OpenMode.READ_WRITE,
              existing -> false);
      long node = file.answer().node();
      ByteBuffer bytes = ByteBuffer.allocate((int) AT_OLD_END.length());
      CompletableFuture<Void> dropped = new CompletableFuture<>();
      kernel.drop(node, WaitingRequests.NONE, () -> dropped.complete(null));
      caches.write(
          new Write(1, node, file.handle(), AT_OLD_END, Write.Route.PAGES, true),
          null,
          () -> files.appendPaged(file.handle(), AT_OLD_END, bytes, Durability.RECEIVED),
          drop::answer);
      dropped.join();
      return drop.events;
    } finally {
      kernel.stop();
    }
  }
}
