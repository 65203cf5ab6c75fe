package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.MemoryVfs;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests truncations under O_DIRECT when the mount has seen no write fail and cannot read the stack.
 * The kernel knows of 100 bytes, and another mount has appended 50.
 */
class RollbackTest {
  private static final int THREAD = 0;
  private static final Caller ROOT = Caller.getDefaultInstance();

  private final MemoryVfs memory = new MemoryVfs();
  private final Vfs vfs = memory.vfs();
  private KernelCaches caches = newProcess();
  private long handle;
  private long node;

  private KernelCaches newProcess() {
    KernelCache.Invalidation kernel =
        new KernelCache.Invalidation() {
          @Override
          public void attributes(long node) {}

          @Override
          public void pages(long node, Range pages) {}

          @Override
          public void size(long node, long atLeast) {}
        };
    return new KernelCaches(vfs, new KernelCache(kernel), 0, () -> false, any -> true);
  }

  @BeforeEach
  void fallBehind() throws Outcome {
    OpenMode direct = new OpenMode(true, true, true, false, true);
    Files.Created file =
        vfs.files().create(ROOT, vfs.options().root(), ByteString.copyFromUtf8("f"), 0644, direct);
    handle = file.handle();
    node = caches.created(file.attributes()).node();
    caches.onChangeAnnounced(THREAD, node);
    truncate(100);
    vfs.files().write(handle, 100, ByteBuffer.allocate(50), true);
  }

  @AfterEach
  void close() throws Exception {
    memory.close();
  }

  private long truncate(long size) throws Outcome {
    return caches
        .setAttributes(THREAD, ROOT, node, handle, new AttributeChange().size(size), false)
        .attributes()
        .getSize();
  }

  private void rollbackIsRefused() throws Outcome {
    assertThatThrownBy(() -> truncate(100)).hasMessageContaining("not rolled back");
    assertThat(vfs.attributes(caches.inode(node)).getSize()).isEqualTo(150);
  }

  @Test
  void unknownBytesStayEachTime() throws Outcome {
    rollbackIsRefused();
    rollbackIsRefused();
  }

  @Test
  void theyStayAfterAHandover() throws Outcome {
    caches = newProcess();
    rollbackIsRefused();
  }

  @Test
  void theyStayIfAnAnswerOvertakesTheRollback() throws Outcome {
    caches.created(vfs.attributes(caches.inode(node)));
    rollbackIsRefused();
  }

  @Test
  void announcedTruncationCutsThem() throws Outcome {
    caches.onChangeAnnounced(THREAD, node);
    assertThat(truncate(100)).isEqualTo(100);
  }

  @Test
  void otherSizesNeedNoAnnouncement() throws Outcome {
    assertThat(truncate(99)).isEqualTo(99);
    assertThat(truncate(200)).isEqualTo(200);
  }
}
