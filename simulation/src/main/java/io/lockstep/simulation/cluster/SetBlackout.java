package io.lockstep.simulation.cluster;

import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.check.Blackout;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Segment;
import java.util.List;
import java.util.Set;

/**
 * The fall of some sets. The log says where a file is. One that the log does not have may be
 * anywhere. Confined to the thread of the simulation.
 */
public record SetBlackout(MasterNodes masters, Set<Long> sets) implements Blackout {
  @Override
  public boolean hits(String name) {
    return masters.inodeInRoot(name).map(this::hits).orElse(true);
  }

  @Override
  public boolean hits(long inode) {
    Attributes file = masters.read(state -> new Namespace().attributes(state, inode));
    return file == null
        || file.getNlink() == 0
        || sets.contains(file.getSet())
        || hitsSegment(inode, 0);
  }

  private boolean hitsSegment(long file, long fromOffset) {
    List<Segment> page =
        query(
                Request.newBuilder()
                    .setFindSegments(
                        FindSegments.newBuilder().setInode(file).setOffset(fromOffset)))
            .getSegments()
            .getSegmentsList();
    return page.stream().anyMatch(segment -> sets.contains(segment.getSet()))
        || (!page.isEmpty() && hitsSegment(file, page.getLast().getOffset() + 1));
  }

  private Reply query(Request.Builder request) {
    return masters.read(state -> new Namespace().query(state, request.build()));
  }
}
