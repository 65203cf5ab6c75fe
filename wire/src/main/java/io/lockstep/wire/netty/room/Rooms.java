package io.lockstep.wire.netty.room;

import io.lockstep.core.Pool;
import io.lockstep.wire.netty.room.RoomQueue.Turn;
import io.netty.util.internal.PlatformDependent;
import java.util.List;

/**
 * The pools of one server for the frames of its clients, and for its answers.
 *
 * <p>Frames and answers have separate pools, because a connection may hold room for its next frame
 * while it waits for room for an answer. Medium sizes have their own pools, so that they do not
 * wait behind streams.
 *
 * <p>Immutable, but for the pools.
 */
public final class Rooms {
  /** A frame or answer of up to this size never waits. It may carry 16 KiB and a header. */
  public static final int FREE_BYTES_MAX = 20 << 10;

  /** A mount takes 128 KiB for a part of a stream, and sends it in another lane. */
  private static final int MEDIUM_BYTES_MAX = (128 << 10) - 1;

  /** With less, a party's share would be too small for the largest frame. */
  private static final long DIRECT_BYTES_MIN = 32 << 20;

  private final RoomQueue mediumFrames;
  private final RoomQueue largeFrames;
  private final RoomQueue mediumAnswers;
  private final RoomQueue largeAnswers;

  /**
   * @param directBytes the direct memory of the process
   */
  public Rooms(long directBytes) {
    long bytes = Math.max(DIRECT_BYTES_MIN, directBytes);
    this.mediumFrames = new RoomQueue(Pool.MEDIUM_FRAMES.capacity(bytes));
    this.largeFrames = new RoomQueue(Pool.LARGE_FRAMES.capacity(bytes));
    this.mediumAnswers = new RoomQueue(Pool.MEDIUM_ANSWERS.capacity(bytes));
    this.largeAnswers = new RoomQueue(Pool.LARGE_ANSWERS.capacity(bytes));
  }

  /** The most direct memory that this process may use. */
  public static long directBytes() {
    return PlatformDependent.maxDirectMemory();
  }

  /** See {@link RoomQueue#ask}. */
  public Turn forFrame(String party, int bytes, Runnable onGranted) {
    return bytes <= FREE_BYTES_MAX
        ? Turn.FREE
        : (bytes <= MEDIUM_BYTES_MAX ? mediumFrames : largeFrames).ask(party, bytes, onGranted);
  }

  /** See {@link RoomQueue#ask}. */
  public Turn forAnswer(String party, int bytes, Runnable onGranted) {
    return bytes <= FREE_BYTES_MAX
        ? Turn.FREE
        : (bytes <= MEDIUM_BYTES_MAX ? mediumAnswers : largeAnswers).ask(party, bytes, onGranted);
  }

  public long usedBytes() {
    return all().stream().mapToLong(RoomQueue::usedBytes).sum();
  }

  public int waitingCount() {
    return all().stream().mapToInt(RoomQueue::waitingCount).sum();
  }

  private List<RoomQueue> all() {
    return List.of(mediumFrames, largeFrames, mediumAnswers, largeAnswers);
  }
}
