package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Followers;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.metadata.catalogue.MirrorSwitches;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.metadata.catalogue.VolumeMirroring;
import io.lockstep.metadata.kv.KvOverlay;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.AskSource;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FailSwitch;
import io.lockstep.wire.message.ListMirrors;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MirrorCut;
import io.lockstep.wire.message.MirrorCut.Purpose;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.MirrorSettings;
import io.lockstep.wire.message.MirrorsReply;
import io.lockstep.wire.message.NoteMirror;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Serves the requests about mirrors, and makes the snapshots that rounds and switches need (P51).
 * The log decides everything, so a new leader simply goes on. Confined to the master agent.
 */
public final class MirrorCoordinator {
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);
  private static final Reply CLOSED = Replies.failure(ErrorCode.CLOSING, "the master is closed");

  private final MasterContext context;
  private final Namespace namespace;
  private final Snapshots snapshots;
  private final SnapshotEviction room;

  /** The volumes whose switch has a snapshot under way, or pauses after a failure. */
  private final Set<Long> busy = new HashSet<>();

  public MirrorCoordinator(
      MasterContext context, Namespace namespace, Snapshots snapshots, SnapshotEviction room) {
    this.context = context;
    this.namespace = namespace;
    this.snapshots = snapshots;
    this.room = room;
  }

  private Reply read(Function<KvReader, Reply> reader) {
    return Objects.requireNonNullElse(context.read(reader), CLOSED);
  }

  // ---- operators

  public Reply list(ListMirrors asked) {
    MirrorsReply.Builder reply = MirrorsReply.newBuilder().addAllMirrors(rows());
    return read(state -> {
      VolumeRecord volume = new Catalogue(state).volume(asked.getCredentialsOf());
      if (volume != null) {
        reply.setCredentials(new VolumeMirroring(state, volume.getVolume()).credentials());
      }
      return Reply.newBuilder().setMirrors(reply).build();
    });
  }

  public Reply addRows(Reply status) {
    Reply.Builder more = status.toBuilder();
    if (Replies.isOk(status)) {
      more.getClusterStatusBuilder().addAllMirrors(rows());
    }
    return more.build();
  }

  private List<MirrorRow> rows() {
    return Objects.requireNonNullElse(
        context.read(state -> new MirrorRows(state, context.wallTimeNs()).all()), List.of());
  }

  /**
   * @param cluster the id of this one
   */
  public void change(ChangeMirror change, long cluster, Consumer<Reply> then) {
    MirrorSettings source = change.getFollow().getSettings();
    if (source.getSourceCluster() == cluster && source.getSourceName().equals(change.getVolume())) {
      then.accept(
          Replies.failure(
              ErrorCode.INVALID_ARGUMENT,
              "a volume cannot follow itself: run this command at the other site"));
    } else if (change.getDryRun()) {
      long nowNs = context.wallTimeNs();
      then.accept(
          read(state -> MirrorSwitches.change(new KvOverlay(state), namespace, change, nowNs)));
    } else {
      context.log(LogOperation.newBuilder().setChangeMirror(change), then);
    }
  }

  // ---- the service at the mirror

  public void advance(long id, AdvanceMirror advance, Consumer<Reply> then) {
    SessionRecord session = session(id, SessionKind.MIRROR_WRITER, then);
    if (session == null) {
      return;
    }
    Consumer<Reply> answer = reply -> then.accept(Replies.isOk(reply) ? describe(id) : reply);
    if (advance.getCommit() != 0) {
      commit(session, advance.getCommit(), answer);
    } else if (advance.equals(AdvanceMirror.getDefaultInstance())) {
      answer.accept(Replies.OK);
    } else {
      note(
          NoteMirror.newBuilder().setSession(id).setAdvance(advance),
          reply ->
              answer.accept(
                  Replies.isOk(reply) && advance.hasRound() ? checkRoom(session) : reply));
    }
  }

  private void commit(SessionRecord session, long pair, Consumer<Reply> then) {
    Function<KvReader, Reply> committed =
        state ->
            new VolumeMirroring(state, session.getVolume()).isCommitted(pair)
                ? Replies.OK
                : Replies.failure(ErrorCode.CONFLICT, "the round is not committed");
    if (Replies.isOk(read(committed))) {
      then.accept(Replies.OK);
      return;
    }
    long takenMs = record(session.getVolume()).getRound().getTarget().getTakenMs();
    make(
        session.getVolume(),
        SnapshotScheduler.TIME.format(Instant.ofEpochMilli(takenMs)),
        cut(Purpose.COMMIT).setSession(session.getSession()).setPair(pair),
        reply -> then.accept(Replies.isOk(reply) ? read(committed) : reply));
  }

  /** A mirror never deletes its history to make room, so it has to stop. */
  private Reply checkRoom(SessionRecord session) {
    VolumeRecord volume = volume(session.getVolume());
    return volume != null && room.usesNearlyFullDisk(volume)
        ? Replies.failure(
            ErrorCode.NO_SPACE,
            "a disk of the mirror is over 90 % full: add a disk, or delete old snapshots there")
        : Replies.OK;
  }

  private Reply describe(long id) {
    return read(state -> {
      Catalogue catalogue = new Catalogue(state);
      SessionRecord session = catalogue.session(id);
      if (session == null) {
        return ended(id);
      }
      MirrorRows rows = new MirrorRows(state, context.wallTimeNs());
      MirrorsReply.Builder reply =
          MirrorsReply.newBuilder()
              .addMirrors(rows.withPositions(catalogue.volume(session.getVolume())));
      return Reply.newBuilder().setMirrors(reply).build();
    });
  }

  // ---- the service at the source

  public void ask(long id, AskSource ask, Consumer<Reply> then) {
    SessionRecord session = session(id, SessionKind.MIRROR_READER, then);
    if (session == null) {
      return;
    }
    Consumer<Reply> answer = reply -> then.accept(Replies.isOk(reply) ? source(session) : reply);
    if (ask.getTarget() == 0 && ask.getEverySeconds() != 0) {
      note(NoteMirror.newBuilder().setSession(id).setAsk(ask), answer);
    } else if (ask.getTarget() == 0
        || source(session).getSource().getPairsList().stream()
            .anyMatch(row -> row.getPair().getId() == ask.getTarget())) {
      answer.accept(Replies.OK);
    } else {
      make(
          session.getVolume(),
          "mirror-" + Followers.name(session) + "-" + now(),
          cut(Purpose.TARGET).setSession(id).setPair(ask.getTarget()).setBase(ask.getBase()),
          answer);
    }
  }

  private Reply source(SessionRecord session) {
    long nowNs = context.wallTimeNs();
    return read(
        state -> Reply.newBuilder().setSource(Followers.describe(state, session, nowNs)).build());
  }

  /** The session, or null after {@code refuse} has got the reason. */
  private @Nullable SessionRecord session(long id, SessionKind kind, Consumer<Reply> refuse) {
    SessionRecord session = context.catalogue(catalogue -> catalogue.session(id));
    if (session != null && session.getKind() == kind) {
      return session;
    }
    refuse.accept(
        session == null
            ? ended(id)
            : Replies.failure(ErrorCode.ACCESS_DENIED, "session " + id + " is no " + kind));
    return null;
  }

  private static Reply ended(long session) {
    return Replies.failure(ErrorCode.SESSION_ENDED, "session " + session + " has ended");
  }

  private void note(NoteMirror.Builder note, Consumer<Reply> then) {
    context.log(LogOperation.newBuilder().setNoteMirror(note), then);
  }

  // ---- switches

  /** Called about every half second for each volume. Returns whether the volume is a mirror. */
  public boolean tick(long volume, VolumeSnapshotsRecord all) {
    // The log begins to delete pairs by itself.
    all.getSnapshotsList().stream()
        .filter(each -> each.hasPair() && each.getState() == SnapshotRecord.State.DELETING)
        .forEach(each -> snapshots.onRetired(volume, each.getSnapshot()));
    MirrorRecord record = record(volume);
    if (MirrorSwitches.waitsFor(record, Purpose.SAVE)) {
      boolean joins = record.getState() == MirrorRecord.State.JOINING;
      maybeSwitch(
          volume, record, Purpose.SAVE, (joins ? "before-follow-" : "before-promote-") + now());
    } else if (MirrorSwitches.waitsFor(record, Purpose.NEW_BASE)) {
      long takenMs =
          all.getSnapshotsList().stream()
              .filter(each -> each.getSnapshot() == record.getSwitching().getRevertTo())
              .mapToLong(each -> each.getPair().getTakenMs())
              .sum();
      String name = SnapshotScheduler.TIME.format(Instant.ofEpochMilli(takenMs));
      maybeSwitch(volume, record, Purpose.NEW_BASE, name);
    }
    return VolumeMirroring.isMirror(record);
  }

  private void maybeSwitch(long volume, MirrorRecord record, Purpose purpose, String name) {
    if (!busy.add(volume)) {
      return;
    }
    make(
        volume,
        name,
        cut(purpose).setSinceMs(record.getSinceMs()),
        reply -> {
          if (Replies.isOk(reply)) {
            busy.remove(volume);
            return;
          }
          FailSwitch.Builder failure = FailSwitch.newBuilder().setVolume(volume);
          failure.setSinceMs(record.getSinceMs()).setFailure(reply.getMessage());
          context.log(
              LogOperation.newBuilder().setFailSwitch(failure),
              _ -> context.after(PAUSE_NS, () -> busy.remove(volume)));
        });
  }

  // ---- snapshots

  private static MirrorCut.Builder cut(Purpose purpose) {
    return MirrorCut.newBuilder().setPurpose(purpose);
  }

  private void make(long id, String wanted, MirrorCut.Builder cut, Consumer<Reply> then) {
    VolumeRecord volume = volume(id);
    if (volume == null) {
      then.accept(CLOSED);
      return;
    }
    VolumeSnapshotsRecord all = snapshots.snapshots(id);
    String name = wanted;
    for (int count = 2; SnapshotOperations.named(all, name) != null; count++) {
      name = wanted + "-" + count;
    }
    // A repeat waits for the first try. A later session must not: the first try would fail.
    long requestId = cut.getPair() == 0 ? 0 : 31 * cut.getPair() + cut.getSession();
    snapshots.create(
        volume,
        CreateSnapshot.newBuilder().setName(name).setRequestId(requestId).build(),
        cut.build(),
        then);
  }

  private String now() {
    return SnapshotScheduler.TIME.format(Instant.EPOCH.plusNanos(context.wallTimeNs()));
  }

  private @Nullable VolumeRecord volume(long id) {
    return context.catalogue(catalogue -> catalogue.volume(id));
  }

  private MirrorRecord record(long volume) {
    return Objects.requireNonNullElse(
        context.read(state -> new VolumeMirroring(state, volume).record()),
        MirrorRecord.getDefaultInstance());
  }
}
