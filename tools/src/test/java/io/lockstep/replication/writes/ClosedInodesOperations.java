package io.lockstep.replication.writes;

import java.util.List;
import org.jetbrains.lincheck.datastructures.LongGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/** The operations that Lincheck runs on {@link ClosedInodes}. */
@Param(name = "inode", gen = LongGen.class, conf = "1:2")
public class ClosedInodesOperations {
  private final ClosedInodes closed = new ClosedInodes();

  @Operation
  public void close(@Param(name = "inode") long inode) {
    closed.onClosed(inode);
  }

  @Operation
  public void open(@Param(name = "inode") long inode) {
    closed.onOpened(inode);
  }

  @Operation
  public void confirm(@Param(name = "inode") long inode) {
    closed.onConfirmed(List.of(inode));
  }

  @Operation
  public String unconfirmed() {
    return closed.unconfirmed().toString();
  }
}
