package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.MirrorCut;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRound;
import io.lockstep.wire.message.NoteMirror;
import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Logs the positions and commits of a mirror's service, and checks each snapshot of a volume that
 * takes part in mirroring (P51). A commit counts only if the session that has asked for it is open
 * both at the cut and when the snapshot is ready. Immutable.
 */
public final class MirrorRounds {
  private static final int REQUEST_BYTES_MAX = 64 << 10;
  private static final Reply ENDED =
      Replies.failure(ErrorCode.SESSION_ENDED, "the session of this service has ended");

  static final SnapshotOperations.MirrorCuts CUTS =
      new SnapshotOperations.MirrorCuts() {
        @Override
        public Reply checkCut(
            KvTransaction state, long volume, @Nullable MirrorCut cut, long nowNs) {
          return MirrorRounds.checkCut(new VolumeMirroring(state, volume), cut, nowNs);
        }

        @Override
        public Reply onCut(KvTransaction state, long volume, SnapshotRecord snapshot, Reply reply) {
          return MirrorRounds.onCut(state, volume, snapshot, reply);
        }

        @Override
        public Reply checkWanted(KvTransaction state, long volume, MirrorCut cut) {
          return MirrorRounds.checkWanted(new VolumeMirroring(state, volume), cut);
        }

        @Override
        public void onReady(KvTransaction state, long volume, SnapshotRecord ready, long nowNs) {
          MirrorRounds.onReady(state, volume, ready, nowNs);
        }
      };

  private MirrorRounds() {}

  static Reply note(KvTransaction state, NoteMirror note, long nowNs) {
    SessionRecord session = new Catalogue(state).session(note.getSession());
    SessionKind needed = note.hasAsk() ? SessionKind.MIRROR_READER : SessionKind.MIRROR_WRITER;
    if (session == null || session.getKind() != needed) {
      return ENDED;
    }
    long lost = note.getAdvance().getLostBase();
    if (lost != 0) {
      return new MirrorSwitches(state, session.getVolume(), nowNs).onBaseLost(lost);
    }
    return note.hasAsk()
        ? Followers.report(state, session, note.getAsk(), nowNs)
        : advance(state, session, note.getAdvance(), nowNs / VolumeMirroring.MILLISECOND_NS);
  }

  private static Reply advance(
      KvTransaction state, SessionRecord session, AdvanceMirror advance, long nowMs) {
    if (advance.getSerializedSize() > REQUEST_BYTES_MAX) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "a position or report is too long");
    }
    if (advance.getSerial() < session.getSerial()) {
      return Replies.failure(ErrorCode.CONFLICT, "a later request has overtaken this one");
    }
    VolumeMirroring mirrors = new VolumeMirroring(state, session.getVolume());
    MirrorRecord.Builder record = mirrors.record().toBuilder();
    if (advance.hasRound()) {
      Reply checked = checkRound(mirrors, advance.getRound());
      if (!Replies.isOk(checked)) {
        return checked;
      }
      // A service logs a target as soon as it is made. The source's clock may be wrong, or lie.
      Pair known = record.getRound().getTarget();
      MirrorRound.Builder round = advance.getRound().toBuilder();
      boolean isNew = known.getId() != round.getTarget().getId();
      round.getTargetBuilder().setTakenMs(isNew ? nowMs : known.getTakenMs());
      // Once a resync has changed the live tree, no difference to the base describes it.
      record.setRound(round).setNeedsResync(round.getResync());
    }
    if (advance.hasReport()) {
      record.setReport(VolumeMirroring.printable(advance.getReport())).setReportedMs(nowMs);
    }
    if (advance.hasCheck()) {
      record.setCheck(advance.getCheck());
    }
    for (MirrorOrder.Builder order : record.getOrdersBuilderList()) {
      MirrorOrder done = advance.getDone();
      if (advance.hasDone() && order.getId() == done.getId()) {
        order.setDone(true).setFailure(done.getFailure()).setResult(done.getResult());
      }
    }
    VolumeMirroring.put(state, session.getVolume(), record);
    Catalogue.put(state, session.toBuilder().setSerial(advance.getSerial()).build());
    return Replies.OK;
  }

  private static Reply checkRound(VolumeMirroring mirrors, MirrorRound round) {
    long target = round.getTarget().getId();
    if (target == 0 || mirrors.pair(target).isPresent()) {
      return Replies.failure(ErrorCode.CONFLICT, "the round has no target, or is committed");
    }
    MirrorRecord record = mirrors.record();
    boolean strays = record.hasRound() && record.getRound().getTarget().getId() != target;
    return round.getResync() || !(strays || mirrors.needsResync())
        ? Replies.OK
        : Replies.failure(
            ErrorCode.CONFLICT,
            "the mirror has no base for this round: run 'lockstep mirror resync %s'"
                .formatted(mirrors.name()));
  }

  // ---- snapshots

  /** OK, or why the volume cannot have this snapshot now. Null = it is an ordinary one. */
  public static Reply checkCut(VolumeMirroring mirrors, @Nullable MirrorCut cut, long nowNs) {
    if (cut == null) {
      return mirrors.isMirror() ? mirrors.refusal("have snapshots of its own") : Replies.OK;
    }
    Reply wanted = checkWanted(mirrors, cut);
    return Replies.isOk(wanted) && cut.getPurpose() == MirrorCut.Purpose.TARGET
        ? Followers.checkTarget(mirrors, session(mirrors, cut), cut, nowNs)
        : wanted;
  }

  /** OK if the session or switch that has asked for the snapshot still waits for it. */
  static Reply checkWanted(VolumeMirroring mirrors, MirrorCut cut) {
    MirrorRecord record = mirrors.record();
    if (cut.getPurpose() == MirrorCut.Purpose.SAVE
        || cut.getPurpose() == MirrorCut.Purpose.NEW_BASE) {
      return cut.getSinceMs() == record.getSinceMs()
              && MirrorSwitches.waitsFor(record, cut.getPurpose())
          ? Replies.OK
          : Replies.failure(ErrorCode.NOT_FOUND, "the switch has ended");
    }
    if (session(mirrors, cut) == null) {
      return ENDED;
    }
    boolean isOpen = record.hasRound() && record.getRound().getTarget().getId() == cut.getPair();
    return isOpen || cut.getPurpose() == MirrorCut.Purpose.TARGET
        ? Replies.OK
        : Replies.failure(ErrorCode.INVALID_ARGUMENT, "no round with this target is under way");
  }

  private static @Nullable SessionRecord session(VolumeMirroring mirrors, MirrorCut cut) {
    return new Catalogue(mirrors.state()).session(cut.getSession());
  }

  /** The snapshot is in the list, as CUT. Returns the reply, with the sessions that have ended. */
  static Reply onCut(KvTransaction state, long volume, SnapshotRecord snapshot, Reply reply) {
    if (snapshot.getMirror().getPurpose() != MirrorCut.Purpose.TARGET) {
      return reply;
    }
    SessionRecord reader = session(new VolumeMirroring(state, volume), snapshot.getMirror());
    Followers.onCut(state, reader, snapshot);
    return MirrorSessions.endFormerReaders(state, reader, reply);
  }

  /** The snapshot is in the list, as READY. */
  static void onReady(KvTransaction state, long volume, SnapshotRecord ready, long nowNs) {
    SnapshotRecord snapshot = ready.toBuilder().clearMirror().build();
    SnapshotOperations.replace(state, volume, snapshot);
    switch (ready.getMirror().getPurpose()) {
      case COMMIT -> commit(state, volume, snapshot, nowNs);
      case SAVE -> new MirrorSwitches(state, volume, nowNs).onSaved(snapshot);
      case NEW_BASE -> new MirrorSwitches(state, volume, nowNs).onNewBase(snapshot);
      default -> {
        // A target has had its pair since the cut.
      }
    }
  }

  /** Shows the pair, ends the round and prunes the history, all in one step. */
  private static void commit(KvTransaction state, long volume, SnapshotRecord made, long nowNs) {
    VolumeMirroring mirrors = new VolumeMirroring(state, volume);
    MirrorRecord.Builder record = mirrors.record().toBuilder();
    Pair.Builder pair = record.getRound().getTarget().toBuilder().clearFollower();
    long nowMs = nowNs / VolumeMirroring.MILLISECOND_NS;
    pair.setCommittedMs(nowMs);
    SnapshotOperations.replace(state, volume, made.toBuilder().setPair(pair).build());
    record.clearRound().clearNeedsResync().setBaseSnapshot(made.getSnapshot());
    record.getReportBuilder().clearError();
    VolumeMirroring.put(state, volume, record);
    VolumeMirroring.changePairs(state, volume, each -> PairHistory.onCommit(each, nowMs));
    Set<String> mounted =
        new Catalogue(state)
            .sessions().stream()
                .filter(each -> each.getVolume() == volume)
                .map(SessionRecord::getSnapshot)
                .collect(Collectors.toSet());
    for (SnapshotRecord old : PairHistory.surplus(mirrors.history(), nowMs)) {
      if (!mounted.contains(old.getName())) {
        VolumeMirroring.maybeRetire(state, volume, old);
      }
    }
  }
}
