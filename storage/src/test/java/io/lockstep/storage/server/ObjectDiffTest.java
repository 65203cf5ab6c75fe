package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.core.Token;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.store.BlockPlaces;
import io.lockstep.wire.message.DiffObjectsReply;
import io.lockstep.wire.message.DigestObjectReply;
import io.lockstep.wire.message.Request;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** DiffObjects and DigestObject on a real filesystem, which has holes, unlike the simulator's. */
class ObjectDiffTest extends StorageCase {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int MIB = 1 << 20;
  private static final long FILE = 1;
  private static final long KEPT = 2;
  private static final Token LATER = new Token(5, 3);

  private record Found(RangeSet data, RangeSet holes, int requests) {}

  private static Request.Builder diff(TestCluster cluster, long base, long size, Range range) {
    Request.Builder request = Request.newBuilder();
    request
        .getDiffObjectsBuilder()
        .setContext(cluster.context(FILE, Token.NONE, 0))
        .setSize(size)
        .setBase(base)
        .setBaseSize(base == 0 ? 0 : size)
        .setOffset(range.offset())
        .setEnd(range.end());
    return request;
  }

  private static Found diffAll(TestCluster cluster, long base, long size) throws Exception {
    RangeSet data = new RangeSet();
    RangeSet holes = new RangeSet();
    int requests = 0;
    for (long at = 0; at < size; requests++) {
      DiffObjectsReply step =
          ok(cluster.call(1, diff(cluster, base, size, new Range(at, size))))
              .reply()
              .getDiffObjects();
      step.getDataList().forEach(range -> data.add(new Range(range.getOffset(), range.getEnd())));
      step.getHolesList().forEach(range -> holes.add(new Range(range.getOffset(), range.getEnd())));
      assertThat(step.getEnd()).isGreaterThan(at);
      at = step.getEnd();
    }
    return new Found(data, holes, requests);
  }

  private static Request.Builder digest(TestCluster cluster, long offset, long size) {
    Request.Builder request = Request.newBuilder();
    request
        .getDigestObjectBuilder()
        .setContext(cluster.context(FILE, Token.NONE, 0))
        .setSize(size)
        .setOffset(offset)
        .setEnd(size);
    return request;
  }

  private static Map<Long, ByteString> digestAll(TestCluster cluster, long size) throws Exception {
    Map<Long, ByteString> all = new TreeMap<>();
    for (long at = 0; at < size; ) {
      DigestObjectReply step =
          ok(cluster.call(1, digest(cluster, at, size))).reply().getDigestObject();
      step.getDigestsList().forEach(each -> all.put(each.getOffset(), each.getSha256()));
      assertThat(step.getEnd()).isGreaterThan(at);
      at = step.getEnd();
    }
    return all;
  }

  private static ByteString sha256(byte[] bytes) {
    return ByteString.copyFrom(Checksums.sha256(bytes));
  }

  @Test
  void hugeSparseObjectsAreComparedWithoutReadingTheirHoles() throws Exception {
    long far = 20L << 30;
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, MIB));
      cluster.writeAll(FILE, LEASE, 1, far, filled(1, 100));
      Request.Builder keep = settle(cluster, KEPT, NEXT, 1);
      keep.getSettleObjectBuilder().setFromInode(FILE).setLength(MIB).setMayShareWhole(true);
      ok(cluster.call(1, keep));
      cluster.writeAll(FILE, LATER, 1, far / 2, filled(2, 1));

      Found changed = diffAll(cluster, KEPT, far + 100);
      assertThat(changed.data.ranges()).containsExactly(new Range(far / 2, far / 2 + BLOCK));
      assertThat(changed.holes.ranges()).isEmpty();
      assertThat(changed.requests).isEqualTo(1);
      assertThat(diffAll(cluster, 0, far + 100).data.ranges())
          .containsExactly(
              new Range(0, MIB), new Range(far / 2, far / 2 + BLOCK), new Range(far, far + 100));
      assertThat(digestAll(cluster, far + 100))
          .containsExactly(
              Map.entry(0L, sha256(filled(1, MIB))),
              Map.entry(far / 2, sha256(Arrays.copyOf(filled(2, 1), MIB))),
              Map.entry(far, sha256(filled(1, 100))));
    }
  }

  /** The two objects share nothing, and have more holes than one request looks at. */
  @Test
  @Tag("long")
  void manyHolesTakeSeveralRequests() throws Exception {
    int size = 1800 * BLOCK;
    byte[] bytes = new byte[size];
    RangeSet data = new RangeSet();
    RangeSet holes = new RangeSet();
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      for (int at = 0; at < size; at += 3 * BLOCK) {
        cluster.writeAll(KEPT, LEASE, 1, at, filled(1, 2 * BLOCK));
        cluster.writeAll(FILE, LEASE, 1, at + BLOCK, filled(1, 2 * BLOCK));
        Arrays.fill(bytes, at + BLOCK, at + 3 * BLOCK, (byte) 1);
        holes.add(new Range(at, at + BLOCK));
        data.add(new Range(at + 2 * BLOCK, at + 3 * BLOCK));
      }
      cluster.truncateAll(KEPT, LEASE, 1, size);

      Found found = diffAll(cluster, KEPT, size);
      assertThat(found.requests).isGreaterThan(1);
      assertThat(found.data.ranges()).isEqualTo(data.ranges());
      assertThat(found.holes.ranges()).isEqualTo(holes.ranges());
      Map<Long, ByteString> digests = digestAll(cluster, size);
      for (int at = 0; at < size; at += MIB) {
        assertThat(digests.remove((long) at))
            .isEqualTo(sha256(Arrays.copyOfRange(bytes, at, Math.min(size, at + MIB))));
      }
      assertThat(digests).isEmpty();
    }
  }

  /** A block that ends with its own CRC32C has the same one as every other such block. */
  @Test
  void blocksWithEqualChecksumsDiffer() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      for (long inode : new long[] {FILE, KEPT}) {
        byte[] block = filled((int) inode, BLOCK);
        CRC32C sum = new CRC32C();
        sum.update(block, 0, BLOCK - 4);
        ByteBuffer.wrap(block)
            .order(ByteOrder.LITTLE_ENDIAN)
            .putInt(BLOCK - 4, (int) sum.getValue());
        cluster.writeAll(inode, LEASE, 1, 0, block);
      }
      assertThat(diffAll(cluster, KEPT, BLOCK).data.ranges()).containsExactly(new Range(0, BLOCK));
    }
  }

  @Test
  void dataThatTheDiskHasTurnedIntoAHoleIsNoHole() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      for (long inode : new long[] {FILE, KEPT}) {
        cluster.writeAll(inode, LEASE, 1, 0, filled(1, MIB));
        cluster.clearAll(inode, LEASE, 1);
      }
      Path replica = cluster.directory(1).resolve("replicas/" + ReplicaDirectory.hex(SET));
      Path path = replica.resolve("objects/01/" + ReplicaDirectory.hex(FILE) + ".0");
      try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
        file.setLength(0);
        file.setLength(MIB);
      }
      assertThat(cluster.call(1, diff(cluster, KEPT, MIB, new Range(0, MIB))).code())
          .isEqualTo(ErrorCode.CORRUPT);
      assertThat(cluster.call(1, digest(cluster, 0, MIB)).code()).isEqualTo(ErrorCode.CORRUPT);
    }
  }

  @Test
  @Tag("long")
  void trustingAHoleIsCaught() {
    String directory = root.toString();
    Patch.of(BlockPlaces.class, "addLost(new Range(at, holeEnd),", "addLost(Range.NONE,")
        .assertCaughtBy(() -> {
          ObjectDiffTest test = new ObjectDiffTest();
          test.root = Path.of(directory);
          test.dataThatTheDiskHasTurnedIntoAHoleIsNoHole();
        });
  }

  @Test
  void badRequestsAreRefused() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      assertThat(cluster.call(1, digest(cluster, 0, 1)).code())
          .as("no such object")
          .isEqualTo(ErrorCode.CORRUPT);
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, BLOCK));
      for (Range range :
          new Range[] {
            new Range(1, 9), new Range(-BLOCK, 9), Range.NONE, Range.ALL, new Range(0, -1)
          }) {
        assertThat(cluster.call(1, diff(cluster, 0, BLOCK, range)).code())
            .isEqualTo(ErrorCode.BAD_REQUEST);
      }
      cluster.become(1, MemberMode.ERR);
      cluster.adopt(false, 1);
      assertThat(cluster.call(1, digest(cluster, 0, BLOCK)).code())
          .isEqualTo(ErrorCode.NOT_READABLE);
    }
  }
}
