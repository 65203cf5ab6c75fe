package io.lockstep.fs.vfs;

import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on the {@link OpenPrograms} of a mount. */
public class OpenProgramsOperations {
  private final OpenPrograms programs = new OpenPrograms();

  @Operation
  public long open() {
    return programs.beginOpen(1, OpenMode.READ_WRITE).request().getNumber();
  }

  @Operation
  public long list() {
    return programs.list().getNumber();
  }
}
