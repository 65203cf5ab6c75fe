package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.OpenMode;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a write that only the roomiest of three disks has taken. */
@Tag("long")
class UnevenDisksTest extends BehindCase {
  @Test
  void fileStaysUsableAndNoMemberFails() {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("file"));
    pass(4);
    // No more than the reserve.
    cluster.storages().subList(0, 2).forEach(node -> node.disk().capacity(1 << 20));
    pass(1);

    assertThat(outcome(first, this::append)).isEqualTo(ErrorCode.NO_SPACE);

    run(second, () -> assertThat(read(second, "file")).isEqualTo("file"));
    assertThat(cluster.masters().config().readers()).hasSize(3);
    run(second, () -> second.vfs().unlink(ROOT, directory, name("file")));
  }

  @Test
  void newFileStaysEmpty() {
    start(BehindRules.PRODUCTION);
    cluster.storages().subList(0, 2).forEach(node -> node.disk().capacity(1 << 20));
    pass(4);

    assertThat(outcome(first, () -> write("file"))).isEqualTo(ErrorCode.NO_SPACE);

    run(second, () -> assertThat(read(second, "file")).isEmpty());
    assertThat(cluster.masters().config().readers()).hasSize(3);
  }

  private void append() throws Outcome {
    long inode = first.vfs().lookup(directory, name("file")).getInode();
    long handle = first.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE);
    try {
      first
          .vfs()
          .files()
          .write(handle, 4, ByteBuffer.wrap("x".repeat(800_000).getBytes(UTF_8)), false);
      first.vfs().files().fsync(handle, false);
    } finally {
      first.vfs().files().release(handle);
    }
  }
}
