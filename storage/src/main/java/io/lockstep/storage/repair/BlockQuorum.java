package io.lockstep.storage.repair;

import io.lockstep.core.SetConfig;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;

/**
 * Judges a block by copies that may each have missed writes (I16). A synced write has reached
 * {@code min-replicas} members. So bytes that more than the remaining members share are not older
 * than that write. Immutable.
 */
public final class BlockQuorum {
  /** A single copy might be damaged, or be all that an operator has left of a larger set. */
  private static final int COPIES_MIN = 2;

  private BlockQuorum() {}

  /** Zeros never count, because copies that were never filled share them, too. */
  public static boolean isReached(SetConfig set, List<ByteBuffer> copies, ByteBuffer bytes) {
    int quorum = Math.max(COPIES_MIN, set.members().size() - set.minReplicas() + 1);
    return Collections.frequency(copies, bytes) >= quorum
        && !bytes.equals(ByteBuffer.allocate(bytes.remaining()));
  }
}
