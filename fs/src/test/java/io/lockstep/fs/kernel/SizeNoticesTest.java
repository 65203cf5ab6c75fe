package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.MemoryVfs;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A file of 150 bytes, of which the kernel knows 100, while a walk shows it many other files. */
class SizeNoticesTest {
  private static final Caller ROOT = Caller.getDefaultInstance();

  private final MemoryVfs memory = new MemoryVfs();
  private final Vfs vfs = memory.vfs();
  private final List<Long> raised = new CopyOnWriteArrayList<>();
  private final KernelCache kernel =
      new KernelCache(
          new KernelCache.Invalidation() {
            @Override
            public void attributes(long node) {}

            @Override
            public void pages(long node, Range pages) {}

            @Override
            public void size(long node, long atLeast) {
              raised.add(atLeast);
            }
          });
  private final KernelCaches caches = new KernelCaches(vfs, kernel, 0, () -> false, any -> true);
  private long node;

  @BeforeEach
  void fallBehind() throws Outcome {
    kernel.start();
    ByteString name = ByteString.copyFromUtf8("f");
    Files.Created file =
        vfs.files().create(ROOT, vfs.options().root(), name, 0644, OpenMode.READ_WRITE);
    vfs.files().write(file.handle(), 0, ByteBuffer.allocate(150), true);
    vfs.files().release(file.handle());
    node = caches.created(file.attributes().toBuilder().setSize(100).build()).node();
  }

  @AfterEach
  void close() {
    kernel.stop();
    memory.close();
  }

  private void walk() {
    for (int i = 1; i <= 10_000; i++) {
      caches.created(Attributes.newBuilder().setInode(node + i).build());
    }
  }

  private long open(OpenMode mode) throws Outcome {
    return vfs.files().open(ROOT, caches.inode(node), mode);
  }

  @Test
  void readerLearnsOfGrowth() throws Outcome {
    long handle = open(OpenMode.READ);
    walk();
    caches.read(node, handle, 0, ByteBuffer.allocate(100), ReceivedBytes.UNWANTED, false);
    assertThat(raised).containsExactly(150L);
  }

  @Test
  void readerLearnsOfGrowthIfTheFileWasForgottenBeforeItsOpen() throws Outcome {
    walk();
    caches.read(
        node, open(OpenMode.READ), 0, ByteBuffer.allocate(100), ReceivedBytes.UNWANTED, false);
    assertThat(raised).containsExactly(150L);
  }

  @Test
  void statRaisesTheSizeWhileAWriteExtendsTheFile() throws Outcome {
    Range bytes = new Range(200, 300);
    caches.write(
        new Write(1, node, open(OpenMode.READ_WRITE), bytes, Write.Route.PAGES, false),
        null,
        () -> {
          caches.attributes(2, node, false);
          assertThat(raised).containsExactly(150L);
          return bytes.offset();
        },
        () -> {});
  }

  @Test
  void onlyTheFirstWriteAfterUnseenGrowthNeedsANotice() throws Outcome {
    long handle = open(OpenMode.READ_WRITE);
    for (Range bytes : List.of(new Range(200, 300), new Range(300, 400))) {
      caches.write(
          new Write(1, node, handle, bytes, Write.Route.PAGES, false),
          null,
          () -> {
            vfs.files().write(handle, bytes.offset(), ByteBuffer.allocate(100), false);
            return bytes.offset();
          },
          () -> {});
      caches.attributes(2, node, true);
    }
    assertThat(raised).containsExactly(300L);
  }

  @Test
  void writerLearnsOfGrowth() throws Outcome {
    open(OpenMode.READ_WRITE);
    walk();
    caches.attributes(0, node, false);
    assertThat(raised).containsExactly(150L);
  }
}
