package io.lockstep.replication.writes;

import java.util.function.LongPredicate;
import org.jetbrains.lincheck.datastructures.LongGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/** The operations that Lincheck runs on {@link OwnershipEnds}. */
@Param(name = "inode", gen = LongGen.class, conf = "1:3")
public class OwnershipEndsOperations {
  private final OwnershipEnds ends = new OwnershipEnds();
  private final LongPredicate sinceTheStart = ends.fromNow();

  @Operation
  public boolean addAndFind(@Param(name = "inode") long inode) {
    ends.add(inode);
    return sinceTheStart.test(inode);
  }

  @Operation
  public boolean find(@Param(name = "inode") long inode) {
    return sinceTheStart.test(inode);
  }
}
