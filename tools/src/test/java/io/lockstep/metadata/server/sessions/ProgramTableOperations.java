package io.lockstep.metadata.server.sessions;

import io.lockstep.wire.message.ProgramUses;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on a {@link ProgramTable} with two sessions. */
public class ProgramTableOperations {
  private final ProgramTable table = new ProgramTable();

  public ProgramTableOperations() {
    table.add(new Party("", 1, 1), 0);
    table.add(new Party("", 1, 2), 0);
  }

  @Operation
  public boolean run() {
    return table.tryOpen(1, 7, true, 1);
  }

  @Operation
  public boolean write() {
    return table.tryOpen(2, 7, false, 1);
  }

  @Operation
  public void end() {
    table.onListed(1, ProgramUses.newBuilder().setNumber(1).build());
  }
}
