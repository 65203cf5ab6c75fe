package io.lockstep.storage.server.repair;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.HealSharedBlocks;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListSharedBlocks;
import io.lockstep.wire.message.ListSharedBlocksReply.Relative;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.nio.IntBuffer;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Lets an object that is being healed share one range with its local relatives, as it does at the
 * source. A shared range that fails costs only space: the comparison that follows copies what is
 * wrong.
 *
 * <pre>
 * ask the source -> reuse from each relative -> ask the source again
 * </pre>
 *
 * <p>A block that both answers name has not changed at the source in between. If no mark of the
 * relative covers it on either member, it is right, and needs no comparison (P40).
 *
 * <p>Confined to the control agent, and during the shared ranges to one disk agent at a time.
 */
final class BlockReuse {
  /** How many syncs an object that is written all the time gets to come to rest. */
  private static final int SYNCS_MAX = 16;

  /** More would not fit into a request. */
  private static final int HOLDERS_MAX = 16_384;

  /** Asks the source, and answers on the control agent. */
  interface Source {
    void ask(ListSharedBlocks.Builder list, Consumer<Reply> onReply);
  }

  /**
   * A relative on this daemon.
   *
   * @param owner of the step that donates
   * @param unmarked those of the blocks that no mark at the source covers
   */
  private record Donor(RepairOperation.Owner owner, long inode, BitSet blocks, BitSet unmarked) {
    ObjectKey key() {
      return new ObjectKey(owner.replica().set, inode);
    }
  }

  private final DaemonContext context;
  private final RepairOperation.Owner owner;
  private final HealEffect.Reuse reuse;
  private final Source source;
  private final BiConsumer<ErrorCode, BitSet> then;
  private final ListSharedBlocks.Builder list = ListSharedBlocks.newBuilder();

  /** The replicas that the source was told of, by set. */
  private final Map<Long, RepairOperation.Owner> holders = new HashMap<>();

  private final ArrayDeque<Donor> donors = new ArrayDeque<>();

  /** By donor, the reused blocks that were unmarked on both members. */
  private final Map<ObjectKey, BitSet> unmarked = new HashMap<>();

  private final int[] sums;

  /**
   * @param then gets the blocks that equal those of the source, on the control agent
   */
  BlockReuse(
      DaemonContext context,
      RepairOperation.Owner owner,
      HealEffect.Reuse reuse,
      Source source,
      BiConsumer<ErrorCode, BitSet> then) {
    this.context = context;
    this.owner = owner;
    this.reuse = reuse;
    this.source = source;
    this.then = then;
    this.sums = new int[reuse.blocks()];
  }

  void start() {
    list.setSet(owner.replica().set)
        .setInode(reuse.inode())
        .setFirstBlock((int) reuse.firstBlock())
        .setBlocks(reuse.blocks());
    holders.put(owner.replica().set, owner);
    addHolder(owner.replica(), owner.epoch(), 0);
    if (reuse.hasKin()) {
      context.replicas().values().stream()
          .filter(other -> other.set != owner.replica().set && !other.isLost())
          .limit(HOLDERS_MAX)
          .forEach(this::maybeAddHolder);
    }
    source.ask(list, this::onListed);
  }

  private void maybeAddHolder(Replica other) {
    Replica.View view = other.view();
    long inodeMax = other.heal.inodeMax(view.mode(), view.epoch());
    if (inodeMax != 0) {
      Repair donating = new Repair(Repair.Kind.HEAL, 0, view.epoch(), Token.NONE);
      holders.put(other.set, new RepairOperation.Owner(other, donating, (_, _) -> {}, _ -> {}));
      addHolder(other, view.epoch(), inodeMax);
    }
  }

  private void addHolder(Replica replica, long epoch, long inodeMax) {
    list.addHoldersBuilder()
        .setSet(replica.set)
        .setEpoch(epoch)
        .setMember(replica.view().member())
        .setInodeMax(inodeMax);
  }

  private void onListed(Reply reply) {
    if (!Replies.isOk(reply)) {
      then.accept(Replies.code(reply), new BitSet());
      return;
    }
    for (Relative relative : reply.getListSharedBlocks().getRelativesList()) {
      RepairOperation.Owner holder = holders.get(key(relative).set());
      if (holder != null) {
        Replica replica = holder.replica();
        boolean trusted =
            replica.heal.trustsMarksOf(relative.getInode(), replica.view().mode(), holder.epoch());
        donors.add(
            new Donor(
                holder,
                relative.getInode(),
                blocks(relative.getBlocks()),
                trusted ? blocks(relative.getUnmarked()) : new BitSet()));
      }
    }
    next();
  }

  private ObjectKey key(Relative relative) {
    return new ObjectKey(
        relative.getSet() == 0 ? owner.replica().set : relative.getSet(), relative.getInode());
  }

  private BitSet blocks(ByteString bits) {
    return BitSet.valueOf(bits.asReadOnlyByteBuffer()).get(0, reuse.blocks());
  }

  /** Reuses from the next relative, or goes on on the control agent. */
  private void next() {
    Donor donor = donors.poll();
    if (donor != null) {
      context.disk(donor.inode).resume(new Donate(donor));
    } else if (unmarked.values().stream().allMatch(BitSet::isEmpty)) {
      context.toControl(() -> then.accept(ErrorCode.OK, new BitSet()));
    } else {
      context.toControl(() -> source.ask(list.setTellsSums(true), this::onListedAgain));
    }
  }

  private void onListedAgain(Reply reply) {
    BitSet equal = new BitSet();
    for (Relative relative : reply.getListSharedBlocks().getRelativesList()) {
      BitSet still = blocks(relative.getUnmarked());
      still.and(unmarked.getOrDefault(key(relative), new BitSet()));
      equal.or(still);
    }
    // Equal checksums prove nothing, but different ones show a donor that is not what it should
    // be.
    IntBuffer stored = reply.getListSharedBlocks().getSums().asReadOnlyByteBuffer().asIntBuffer();
    for (int i = equal.nextSetBit(0); i >= 0; i = equal.nextSetBit(i + 1)) {
      equal.set(i, i < stored.limit() && stored.get(i) == sums[i]);
    }
    then.accept(Replies.code(reply), equal);
  }

  /** Brings an object to rest if it can, and then acts on it. */
  private abstract static class AtRest extends RepairOperation {
    private int syncs;

    AtRest(Owner owner, Repair.Step step, long inode, Runnable onEnded) {
      super(owner, step, inode, _ -> onEnded.run());
    }

    abstract void act(DiskAgent agent, boolean atRest) throws IOException, Outcome;

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
      return true;
    }

    @Override
    public final void onCommitted(DiskAgent agent) throws IOException, Outcome {
      owner.replica().checkEpoch(owner.epoch());
      // An idle donor may have left the memory during its batch.
      boolean loaded = agent.table().object(object().key()) == object();
      boolean atRest = loaded && syncs > 0 && agent.syncs().tryBringToRest(object());
      if (loaded && (atRest || syncs >= SYNCS_MAX)) {
        act(agent, atRest);
      } else {
        syncs++;
        syncFirst(agent);
      }
    }
  }

  private final class Donate extends AtRest {
    private final Donor donor;

    Donate(Donor donor) {
      super(donor.owner, Repair.Step.DONATE, donor.inode, BlockReuse.this::next);
      this.donor = donor;
    }

    @Override
    void act(DiskAgent agent, boolean atRest) throws IOException, Outcome {
      ObjectKey recipient = new ObjectKey(BlockReuse.this.owner.replica().set, reuse.inode());
      HealSharedBlocks sharedRange =
          HealSharedBlocks.tryOpen(
              context.layers(), object(), recipient, reuse.firstBlock(), donor.blocks, atRest);
      if (sharedRange == null) {
        next();
      } else {
        if (object().marks().hasPendingFor(owner.replica().view().member())) {
          donor.unmarked.clear();
        }
        context.disk(reuse.inode()).resume(new Take(donor, sharedRange));
      }
    }
  }

  private final class Take extends AtRest {
    private final Donor donor;
    private final HealSharedBlocks sharedRange;

    Take(Donor donor, HealSharedBlocks sharedRange) {
      super(
          BlockReuse.this.owner,
          Repair.Step.WORK,
          reuse.inode(),
          () -> {
            sharedRange.close();
            next();
          });
      this.donor = donor;
      this.sharedRange = sharedRange;
    }

    /** Reused blocks may be wrong until they are compared. No later try may keep them (P2). */
    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
      ObjectMarks marks = object().marks();
      int self = owner.replica().view().member();
      if (marks.healing() && !marks.hasPendingFor(self) && agent.healRules().notesMissedSyncs()) {
        ObjectMarks next = agent.markRules().onSyncMissed(marks, List.of(self), owner.epoch());
        agent.putMarks(owner.replica(), object(), next, batch, true);
      }
      return true;
    }

    @Override
    void act(DiskAgent agent, boolean atRest) throws IOException, Outcome {
      check(verdict(agent));
      if (atRest && object().marks().healing()) {
        sharedRange.giveTo(
            object(), range -> agent.healRules().writable(taken(), range.offset(), range.end()));
        BitSet given = sharedRange.givenUnmarked();
        given.and(donor.unmarked);
        given.stream().forEach(i -> sums[i] = sharedRange.sumOf(i));
        unmarked.put(donor.key(), given);
      }
      done();
    }
  }
}
