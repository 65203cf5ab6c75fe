package io.lockstep.metadata.server.context;

import java.util.concurrent.RejectedExecutionException;
import org.jetbrains.lincheck.datastructures.LongGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/** The operations that Lincheck runs on a {@link FairPool} whose threads are all busy. */
@Param(name = "session", gen = LongGen.class, conf = "1:2")
public class FairPoolOperations {
  private final FairPool pool = new FairPool(task -> {}, 3);

  @Operation
  public boolean tryExecute(@Param(name = "session") long session) {
    try {
      pool.execute(session, () -> {});
      return true;
    } catch (RejectedExecutionException e) {
      return false;
    }
  }
}
