package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/** Some file formats end each block with its CRC32C. All such blocks have the same CRC32C. */
class SelfCheckedBlocksTest extends StorageCase {
  private static byte[] selfChecked(int value) {
    byte[] block = filled(value, Limits.BLOCK_BYTES);
    int end = block.length - Integer.BYTES;
    CRC32C crc = new CRC32C();
    crc.update(block, 0, end);
    ByteBuffer.wrap(block).order(ByteOrder.LITTLE_ENDIAN).putInt(end, (int) crc.getValue());
    return block;
  }

  @Test
  void outdatedOneDoesNotMendABadBlock() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(1, LEASE, 1, 0, selfChecked(1));
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.writeAll(1, LEASE, 2, 0, selfChecked(2));
      Files.write(DamageTest.file(cluster, 1, 1), filled(3, Limits.BLOCK_BYTES));
      assertThat(DamageTest.scrubbed(cluster, 1).getLostBlocks()).isEqualTo(1);
    }
  }

  @Test
  void healTellsThemApart() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(1, LEASE, 1, 0, selfChecked(1));
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.writeAll(1, LEASE, 2, 0, selfChecked(2));
      cluster.become(2, MemberMode.WO);
      cluster.adopt(false, 1, 2);
      cluster.adopt(true, 2);
      cluster.awaitHealed();
      assertThat(cluster.content(2, 1)).isEqualTo(selfChecked(2));
    }
  }
}
