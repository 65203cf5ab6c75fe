package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Small calls beside the streams of the same mount, whose connections stand still for a while. */
@Tag("long")
class BusyLinkTest extends ReadersCase {
  private static final String TABLE = "io.lockstep.replication.members.LaneTable";
  private static final String MEMBERS = "io.lockstep.replication.members.Members";
  private static final int MIB = 1 << 20;
  private static final int CHUNK = 128 << 10;

  /** The unanswered bytes of streams, by the address of their lane. */
  private final Map<String, Integer> streaming = new HashMap<>();

  /** The most of them that any small call has had before it. */
  private int aheadBytes;

  private PeerDirectory counting(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          int bytes = payload.sizeBytes() + request.getReadObject().getLength() < MIB ? 0 : MIB;
          int queued = streaming.merge(address, bytes, Integer::sum);
          aheadBytes = Math.max(aheadBytes, bytes == 0 ? queued : 0);
          peers
              .peer(address)
              .call(
                  request,
                  payload,
                  timeoutNs,
                  (reply, answer) -> {
                    streaming.merge(address, -bytes, Integer::sum);
                    onReply.onReply(reply, answer);
                  });
        };
  }

  private Files files() {
    return reader.vfs().files();
  }

  private long newFile(String name) {
    long inode = write(reader, root, name, "x");
    return on(reader, () -> open(inode, OpenMode.READ_WRITE));
  }

  private long fill(long handle, long offset, int count) throws Outcome {
    byte[] bytes = new byte[count];
    Arrays.fill(bytes, (byte) 'x');
    return files().write(handle, offset, ByteBuffer.wrap(bytes), false);
  }

  private void stalled(BodyCase stream, Runnable begin) {
    SimNetwork.Stall stall = new SimNetwork.Stall(BehindCase.SECOND_NS, 0);
    cluster.network().stalls((from, to, kind) -> kind == stream ? stall : SimNetwork.Stall.NONE);
    begin.run();
    pass(0.1);
    cluster.network().stalls(SimNetwork.Stalls.NONE);
  }

  private int streamingBytes() {
    return streaming.values().stream().mapToInt(bytes -> bytes).sum();
  }

  /** Sixteen written streams also hold all slots for flushes. */
  private boolean smallCallsPass(BodyCase kind, int streamCount) {
    variants = variants.withPeers((role, peers) -> role.equals("mount") ? counting(peers) : peers);
    if (kind == BodyCase.WRITE_OBJECT) {
      variants.withoutRelay();
    }
    start();
    boolean reads = kind == BodyCase.READ_OBJECT;
    long small = write(writer, root, "small", "text");
    long table = write(writer, root, "table", "x".repeat(2 * CHUNK));
    long journal = newFile("journal");
    List<Call<Long>> streams = new ArrayList<>();
    for (int i = 0; i < streamCount; i++) {
      long handle = newFile("stream" + i);
      if (reads) {
        on(reader, () -> fill(handle, 0, MIB));
        streams.add(() -> (long) files().read(handle, 0, ByteBuffer.allocate(MIB)));
      } else {
        streams.add(() -> fill(handle, 0, MIB));
      }
    }
    if (kind == BodyCase.STAGE_BYTES) {
      // The mount learns that the members have places for all streams.
      long first = newFile("first");
      on(reader, () -> fill(first, 0, MIB));
    }
    pass(3);
    stalled(kind, () -> streams.forEach(stream -> applications.on(reader, stream::run)));
    int before = streamingBytes();
    assertThat(before).isEqualTo(streamCount * MIB * (kind == BodyCase.WRITE_OBJECT ? 3 : 1));
    aheadBytes = 0;
    String text =
        on(
            reader,
            () -> {
              fill(journal, 0, 4096);
              files().fsync(journal, false);
              long rows = open(table, OpenMode.READ);
              for (int row = 0; row < 3; row++) {
                files().read(rows, 8192L * row, ByteBuffer.allocate(4096));
              }
              return cat(small);
            });
    assertThat(text).isEqualTo("text");
    boolean passed = aheadBytes == 0 && streamingBytes() == before;
    cluster.await("the streams", 60, () -> streamingBytes() == 0);
    return passed;
  }

  @Test
  void commitAndSmallReadQueueBehindNoByteOfReadStreams() throws Exception {
    holdsOnlyWithout(
        Patch.of(TABLE, "large ? busiestLane() : free", "0"),
        BusyLinkTest::new,
        test -> test.smallCallsPass(BodyCase.READ_OBJECT, 2));
  }

  @Test
  void chunkThatQueuesBehindStreamsIsNoticed() {
    assertBreaks(
        Patch.of(MEMBERS, "request, wantedBytes)", "request, request.getReadObject().getLength())"),
        BusyLinkTest::new,
        test -> test.smallCallsPass(BodyCase.STAGE_BYTES, 16));
  }

  @Test
  void commitAndSmallReadQueueBehindNoByteOfWrittenStreams() throws Exception {
    holdsOnlyWithout(
        Patch.of(
            "io.lockstep.replication.writes.FlushSlots",
            "shortFlushes < SHORT_FLUSHES_MAX",
            "false"),
        BusyLinkTest::new,
        test -> test.smallCallsPass(BodyCase.WRITE_OBJECT, 16));
  }

  @Test
  void commitAndSmallReadQueueBehindNoByteOfRelayedStreams() throws Exception {
    holdsOnlyWithout(
        Patch.of(
            MEMBERS,
            "route(view, member, request, payload.sizeBytes())",
            "route(view, member, request, 0)"),
        BusyLinkTest::new,
        test -> test.smallCallsPass(BodyCase.STAGE_BYTES, 16));
  }

  private boolean crashLeavesNoGap() {
    variants.withoutRelay();
    start();
    long log = newFile("log");
    long inode = on(reader, () -> files().inode(log));
    stalled(BodyCase.WRITE_OBJECT, () -> on(reader, () -> fill(log, 1, MIB - 1)));
    on(reader, () -> fill(log, MIB, 10));
    pass(0.2);
    cluster.network().loseRequestsOf(reader.host());
    reader.host().crash();
    String text =
        on(
            writer,
            () -> Applications.read(writer, writer.vfs().files().open(ROOT, inode, OpenMode.READ)));
    return text.matches("x+");
  }

  @Test
  void endOfALogDoesNotPassItsStream() throws Exception {
    holdsOnlyWithout(
        Patch.of(TABLE, "earlier == null ? wanted : earlier.lane", "wanted"),
        BusyLinkTest::new,
        BusyLinkTest::crashLeavesNoGap);
  }
}
