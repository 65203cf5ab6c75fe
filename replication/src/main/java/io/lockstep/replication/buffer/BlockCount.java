package io.lockstep.replication.buffer;

import io.lockstep.core.Range;
import io.lockstep.wire.message.ByteRange;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Asks the members, along with a change, how many of its blocks were occupied before. Confined to
 * the replication agent.
 */
public final class BlockCount {
  private final List<Range> changed;
  private final List<Range> asked;
  private OptionalLong occupiedBytes = OptionalLong.empty();
  private @Nullable ObjectContext first;
  private boolean repeated;

  /**
   * @param asked the part of the changed blocks that the mount knows nothing of
   */
  BlockCount(List<Range> changed, List<Range> asked) {
    this.changed = changed;
    this.asked = asked;
  }

  /** Asks for all of these blocks. */
  public static BlockCount of(Range blocks) {
    List<Range> all = blocks.isEmpty() ? List.of() : List.of(blocks);
    return new BlockCount(all, all);
  }

  /** Adds the question to a request. */
  public ObjectContext ask(ObjectContext context) {
    if (asked.isEmpty()) {
      return context;
    }
    first = first == null ? context : first;
    repeated |=
        context.getEpoch() != first.getEpoch() || !context.getToken().equals(first.getToken());
    ObjectContext.Builder asking = context.toBuilder();
    asked.forEach(range ->
        asking.addCounted(ByteRange.newBuilder().setOffset(range.offset()).setEnd(range.end())));
    return asking.build();
  }

  /**
   * The highest answer counts, as in a post-op. But a repeated write finds its own blocks occupied.
   */
  public void onReply(Reply reply) {
    if (reply.hasOccupiedBytes()) {
      long told = Math.max(0, Math.min(reply.getOccupiedBytes(), askedBytes()));
      long before = occupiedBytes.orElse(told);
      occupiedBytes = OptionalLong.of(repeated ? Math.min(before, told) : Math.max(before, told));
    }
  }

  public boolean isAnswered() {
    return occupiedBytes.isPresent();
  }

  /** Without an answer, all blocks count as vacant. */
  public long vacantBytes() {
    return askedBytes() - occupiedBytes();
  }

  long occupiedBytes() {
    return occupiedBytes.orElse(0);
  }

  List<Range> changed() {
    return changed;
  }

  private long askedBytes() {
    return asked.stream().mapToLong(Range::length).sum();
  }
}
