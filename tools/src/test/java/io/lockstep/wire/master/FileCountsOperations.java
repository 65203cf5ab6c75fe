package io.lockstep.wire.master;

import io.lockstep.wire.message.FileWork;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on {@link FileCounts} while the master wants them. */
public class FileCountsOperations {
  private final FileCounts counts = new FileCounts();

  public FileCountsOperations() {
    counts.setWanted(true, 0);
  }

  @Operation
  public void add() {
    counts.add(2, 1, 0, 0);
  }

  @Operation
  public long takeReport() {
    long operations = 0;
    for (FileWork file : counts.takeReport(1).orElseThrow().getFilesList()) {
      operations += file.getOperations();
    }
    return operations;
  }
}
