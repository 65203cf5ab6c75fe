package io.lockstep.simulation;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.simulation.cluster.PlantedSizeRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.simulation.explore.SizeVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.repair.RepairTable;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import java.util.Set;

/** The bugs that lost data or served wrong bytes, and can be put back through a seam. Immutable. */
enum PastBug {
  TWO_SENDERS,
  REPORTS_BUFFERED,
  SHARES_TOKEN,
  SKIPS_SAME_SIZE,
  NO_FENCE,
  UNCHECKED_FIRST,
  WRITE_OUTLIVES_LEASE,
  TRUSTS_ENDED_SESSION,
  HEAL_FROM_RESTARTED_SOURCE(RepairVariant.SERVES_RESIDUE),
  HEAL_UNDOES_SETTLING(RepairVariant.UNDOES_SETTLING),
  HEAL_DROPS_DIRTY_MARK(RepairVariant.DROPS_DIRTY_MARK),
  HEAL_EMPTIES_LOST_COPY(RepairVariant.EMPTIES_LOST_COPY),
  HEAL_GIVES_UP_GOOD_COPY(RepairVariant.GIVES_UP_GOOD_COPY),
  HEAL_TRUSTS_ZEROED_BLOCK,
  COPY_GROWS_EARLY(RepairVariant.GROWS_EARLY),
  SOURCE_WITHOUT_CHECKSUMS;

  private final RepairVariant rows;

  PastBug() {
    this(RepairVariant.LOCKSTEP);
  }

  PastBug(RepairVariant rows) {
    this.rows = rows;
  }

  /** Production, but for these bugs. */
  static Variants planted(Set<PastBug> bugs) {
    SizeRules sizes = sizeRules(bugs);
    return PlantedSizeRules.variants(sizes)
        .withPeers((role, peers) ->
            role.equals("mount") && bugs.contains(TRUSTS_ENDED_SESSION)
                ? renewedToTheEnd(peers)
                : peers)
        .withPeers((role, peers) ->
            role.equals("storage") && bugs.contains(HEAL_DROPS_DIRTY_MARK)
                ? statsWithoutMarks(peers)
                : peers)
        .with(healRules(bugs))
        .with(
            new CoherenceRules() {
              @Override
              public SizeRules sizes() {
                return sizes;
              }

              @Override
              public boolean finishesWrite(boolean leaseValid) {
                return leaseValid || bugs.contains(WRITE_OUTLIVES_LEASE);
              }
            });
  }

  /** A session that ignores a recall ends while its mount still counts on the last renewal. */
  private static PeerDirectory renewedToTheEnd(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) ->
            peers
                .peer(address)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, bytes) -> {
                      boolean refused =
                          request.hasRenewSession() && Replies.code(reply) == ErrorCode.BUSY;
                      onReply.onReply(refused ? Replies.OK : reply, bytes);
                    });
  }

  private static PeerDirectory statsWithoutMarks(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) ->
            peers
                .peer(address)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, bytes) -> {
                      Reply.Builder changed = reply.toBuilder();
                      if (request.hasStatObject() && reply.hasObjectState()) {
                        changed.getObjectStateBuilder().clearDirty();
                      }
                      onReply.onReply(changed.build(), bytes);
                    });
  }

  private static SizeRules sizeRules(Set<PastBug> bugs) {
    return new SizeRules() {
      private SizeRules rules(PastBug bug) {
        return bugs.contains(bug) ? SizeVariant.valueOf(bug.name()).rules() : PRODUCTION;
      }

      @Override
      public boolean maySendSize(boolean anotherUnderWay) {
        return rules(TWO_SENDERS).maySendSize(anotherUnderWay);
      }

      @Override
      public long reportedSize(long received, long buffered) {
        return rules(REPORTS_BUFFERED).reportedSize(received, buffered);
      }

      @Override
      public Token settlingToken(Token seal, Token writer) {
        return rules(SHARES_TOKEN).settlingToken(seal, writer);
      }

      @Override
      public boolean logsSettledSize(boolean wasDirty, long size, long length) {
        return rules(SKIPS_SAME_SIZE).logsSettledSize(wasDirty, size, length);
      }

      @Override
      public boolean isFenced(long term, long sweptTerm) {
        return rules(NO_FENCE).isFenced(term, sweptTerm);
      }

      @Override
      public boolean takesFirstChange(long length, long size) {
        return rules(UNCHECKED_FIRST).takesFirstChange(length, size);
      }

      @Override
      public boolean settlesHealingLast() {
        return !bugs.contains(HEAL_UNDOES_SETTLING);
      }
    };
  }

  private static HealRules healRules(Set<PastBug> bugs) {
    RepairTable changed = RepairTable.PRODUCTION;
    for (PastBug bug : bugs) {
      changed = bug.rows.plantedIn(changed);
    }
    RepairTable table = changed;
    return new HealRules() {
      @Override
      public boolean restoresSumsOfSource() {
        return !bugs.contains(SOURCE_WITHOUT_CHECKSUMS);
      }

      @Override
      public RepairTable table() {
        return table;
      }

      @Override
      public boolean verifiesSource() {
        return !bugs.contains(HEAL_TRUSTS_ZEROED_BLOCK);
      }
    };
  }
}
