package io.lockstep.storage.store;

import io.lockstep.core.Room;
import java.util.Map;
import org.jetbrains.lincheck.datastructures.Operation;

/**
 * The operations that Lincheck runs on {@link PendingFreeSpace}: writes wait while heartbeats pass.
 */
public class PendingFreeSpaceOperations {
  private static final Room SMALL = Room.ofBytes(1);
  private static final Room LARGE = Room.ofBytes(2);

  private final PendingFreeSpace room = new PendingFreeSpace();

  public PendingFreeSpaceOperations() {
    hearOfMuch();
  }

  @Operation
  public void hearOfMuch() {
    room.onTold(LARGE, Map.of(), 0);
  }

  @Operation
  public void hearOfLittle() {
    room.onTold(SMALL, Map.of(), 0);
  }

  @Operation
  public boolean awaitLarge() {
    return room.tryAwait(LARGE, LARGE, 0);
  }

  @Operation
  public boolean awaitSmall() {
    return room.tryAwait(SMALL, SMALL, 0);
  }

  @Operation
  public long takeAwaited() {
    return room.takeAwaited().bytes();
  }
}
