package io.lockstep.storage.store;

import io.lockstep.core.Room;
import java.util.Map;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on {@link ComingRoom}: writes wait while heartbeats pass. */
public class ComingRoomOperations {
  private final ComingRoom room = new ComingRoom();

  public ComingRoomOperations() {
    onTold(true);
  }

  @Operation
  public void onTold(boolean enough) {
    room.onTold(Room.ofBytes(enough ? 2 : 1), Map.of(), 0);
  }

  @Operation
  public boolean tryAwait(boolean large) {
    Room wanted = Room.ofBytes(large ? 2 : 1);
    return room.tryAwait(wanted, wanted, 0);
  }

  @Operation
  public long takeAwaited() {
    return room.takeAwaited().bytes();
  }
}
