package io.lockstep.storage.server.objects;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.HealSharedBlocks;
import io.lockstep.storage.store.Relatives;
import io.lockstep.wire.message.ListSharedBlocks;
import io.lockstep.wire.message.ListSharedBlocks.Holder;
import io.lockstep.wire.message.ListSharedBlocksReply;
import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/**
 * Tells a healing member which blocks of a range an object shares with its relatives, and which of
 * those no mark covers (P40). It reads the database on an I/O thread, and none of the blocks.
 * Immutable.
 */
public final class SharedListing {
  private final DaemonContext context;
  private final ListSharedBlocks request;
  private final long from;
  private final long to;
  private final Map<Long, Holder> holders = new HashMap<>();

  public SharedListing(DaemonContext context, ListSharedBlocks request) {
    this.context = context;
    this.request = request;
    this.from = Integer.toUnsignedLong(request.getFirstBlock());
    this.to =
        from + Math.min(HealEffect.Reuse.BLOCKS_MAX, Integer.toUnsignedLong(request.getBlocks()));
    request.getHoldersList().forEach(holder -> holders.put(holder.getSet(), holder));
  }

  public ListSharedBlocksReply read() throws IOException, Outcome {
    ObjectKey key = new ObjectKey(request.getSet(), request.getInode());
    // The marks first: a write leaves them only after it has reached the stored map.
    ObjectMarks own = context.db().marks(key);
    ListSharedBlocksReply.Builder reply = ListSharedBlocksReply.newBuilder();
    for (Map.Entry<ObjectKey, BitSet> shared :
        Relatives.sharedBlocks(context.layers(), key, from, to, this::isHeld).entrySet()) {
      ObjectKey relative = shared.getKey();
      BitSet blocks = shared.getValue();
      ListSharedBlocksReply.Relative.Builder row =
          reply
              .addRelativesBuilder()
              .setSet(relative.set() == key.set() ? 0 : relative.set())
              .setInode(relative.inode())
              .setBlocks(ByteString.copyFrom(blocks.toByteArray()));
      ObjectMarks marks = context.db().marks(relative);
      if (isInStep(key, own) && isInStep(relative, marks) && !isMissed(relative, marks)) {
        HealSharedBlocks.clear(blocks, from, own.regions().intent());
        HealSharedBlocks.clear(blocks, from, marks.regions().intent());
        row.setUnmarked(ByteString.copyFrom(blocks.toByteArray()));
      }
    }
    if (request.getTellsSums()) {
      reply.setSums(ByteString.copyFrom(Relatives.sums(context.db(), key, from, to)));
    }
    return reply.build();
  }

  private boolean isHeld(ObjectKey other) {
    Holder holder = holders.get(other.set());
    return holder != null && Long.compareUnsigned(other.inode(), holder.getInodeMax()) <= 0;
  }

  private boolean isInStep(ObjectKey key, ObjectMarks marks) {
    Holder holder = holders.get(key.set());
    Replica replica = context.replicas().get(key.set());
    if (holder == null || replica == null || marks.healing() || marks.tombstone()) {
      return false;
    }
    Replica.View view = replica.view();
    return view.epoch() == holder.getEpoch() && view.mode() == MemberMode.RW;
  }

  private boolean isMissed(ObjectKey key, ObjectMarks marks) {
    return marks.hasPendingFor(holders.get(key.set()).getMember());
  }
}
