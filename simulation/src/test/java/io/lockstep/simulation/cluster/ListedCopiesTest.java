package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Counts the round trips of {@code ls -l} beside two copies whose bytes stand still. On a real
 * link, each round trip would wait in the queue that the copies fill.
 */
class ListedCopiesTest extends SharingCase {
  private static final long TRIP_NS = 2 * MS;
  private static final int MIB = 1 << 20;

  @Test
  void listingWaitsForNoByteOfTheCopies() {
    start(2, TRIP_NS);
    List<Long> copies = List.of(create("copy0"), create("copy1"));
    copies.forEach(handle -> write(handle, 0));
    pass(3);
    listingTrips(writer, MIB);
    listingTrips(reader, MIB);
    SimNetwork.Stall stall = new SimNetwork.Stall(1000 * MS, 0);
    cluster
        .network()
        .stalls((_, _, kind) ->
            kind == BodyCase.STAGE_BYTES || kind == BodyCase.WRITE_OBJECT
                ? stall
                : SimNetwork.Stall.NONE);
    copies.forEach(handle -> write(handle, MIB));
    pass(0.1);

    assertThat(listingTrips(writer, 2 * MIB)).as("on the mount that copies").isZero();
    // For each copy, a lookup and a stat ask the master, which asks the writer (P43).
    assertThat(listingTrips(reader, 2 * MIB)).as("on another mount").isEqualTo(2 * 2 * 2);
  }

  private static ModelKernel kernel(MountNode mount) {
    return mount.kernel(() -> {});
  }

  private long create(String name) {
    ByteString called = BehindCase.name(name);
    return on(
            writer,
            () -> writer.vfs().files().create(ROOT, root, called, 0644, OpenMode.READ_WRITE))
        .handle();
  }

  private void write(long handle, long offset) {
    on(writer, () -> kernel(writer).write(handle, offset, ByteBuffer.allocate(MIB), false));
  }

  private long listingTrips(MountNode mount, long copiedBytes) {
    return on(mount, () -> durationNs(() -> listLong(mount, copiedBytes))) / TRIP_NS;
  }

  private Void listLong(MountNode mount, long copiedBytes) throws Outcome {
    for (ByteString name : kernel(mount).list(root)) {
      long size = kernel(mount).walk(root, List.of(name)).getSize();
      if (!name.equals(NAME)) {
        assertThat(size).isEqualTo(copiedBytes);
      }
    }
    return null;
  }
}
