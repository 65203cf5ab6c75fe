package io.lockstep.metadata.catalogue;

import io.lockstep.core.Phrases;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Follower;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Lists the mirrors and followers of a cluster, each with its lag and the cause of it. The lag
 * follows from the log alone, so it also grows while no service runs. Immutable.
 */
public final class MirrorRows {
  private static final int LATE_INTERVALS = 3;

  /** A service has no session between a failure and its next try, which comes within this time. */
  private static final long RETRY_MS = 30_000;

  private final KvReader state;
  private final Catalogue catalogue;
  private final long nowMs;

  public MirrorRows(KvReader state, long nowNs) {
    this.state = state;
    this.catalogue = new Catalogue(state);
    this.nowMs = nowNs / VolumeMirroring.MILLISECOND_NS;
  }

  public List<MirrorRow> all() {
    List<MirrorRow> rows = new ArrayList<>();
    for (VolumeRecord volume : catalogue.volumes()) {
      if (volume.getState() != VolumeRecord.State.LIVE || volume.hasDeletion()) {
        continue;
      }
      MirrorRecord record = new VolumeMirroring(state, volume.getVolume()).record();
      if (record.getState() != State.WRITABLE) {
        rows.add(of(volume));
      }
      record.getFollowersList().stream()
          .filter(follower -> follower.getEverySeconds() != 0)
          .forEach(follower -> rows.add(of(volume, record, follower)));
    }
    return rows;
  }

  /** The row of the volume itself, without positions. */
  MirrorRow of(VolumeRecord volume) {
    MirrorRow.Builder row = withPositions(volume).toBuilder();
    if (row.getRecord().hasRound()) {
      row.getRecordBuilder().getRoundBuilder().clearPosition();
    }
    if (row.getRecord().hasCheck()) {
      row.getRecordBuilder().getCheckBuilder().clearPosition();
    }
    return row.build();
  }

  public MirrorRow withPositions(VolumeRecord volume) {
    VolumeMirroring mirrors = new VolumeMirroring(state, volume.getVolume());
    MirrorRecord record = mirrors.record();
    MirrorRow.Builder row = begin(volume).setPairCount(mirrors.history().size());
    boolean needsResync = mirrors.isMirror() && mirrors.needsResync();
    row.setRecord(record.toBuilder().clearFollowers().clearRequests().setNeedsResync(needsResync));
    Optional<SnapshotRecord> newest = VolumeMirroring.last(mirrors.history());
    newest.ifPresent(pair -> row.setNewest(VolumeMirroring.row(pair)));
    if (!mirrors.isMirror()) {
      return row.build();
    }
    Optional<SnapshotRecord> base = mirrors.base();
    row.setBasePair(base.map(it -> it.getPair().getId()).orElse(0L));
    row.setBaseLost(base.filter(it -> it.getSparedUntilMs() != 0).isPresent());
    row.setNewestIsBase(row.getBasePair() != 0 && newest.equals(base) && !needsResync);
    Optional<SessionRecord> writer =
        MirrorSessions.writer(catalogue.sessions(), volume.getVolume());
    writer.ifPresent(session -> row.setService(session.getHost()));
    setLag(row, row.getNewest().getPair().getTakenMs(), record.getSinceMs());
    String error = record.getReport().getError();
    boolean retries = !error.isEmpty() && nowMs - record.getReportedMs() < RETRY_MS;
    String cause =
        switch (record.getState()) {
          case PAUSED ->
              "it is paused: "
                  + error
                  + (row.getBaseLost() ? "; " + waysOn(volume.getName(), "") : "");
          case JOINING -> because("the masters prepare it to follow", error);
          case PROMOTING -> because("it is being promoted", error);
          default -> cause(row, writer.isPresent() || retries ? "" : "no service runs it");
        };
    return row.setCause(cause).build();
  }

  /**
   * What an operator can do with a mirror that has paused because its source has lost the base.
   *
   * @param cluster the options that name the cluster in a command
   */
  public static String waysOn(String volume, String cluster) {
    return "to take over with that copy: lockstep mirror promote %s --force%s; to follow the source again, and keep the copy for 30 days: lockstep mirror follow %s%s"
        .formatted(volume, cluster, volume, cluster);
  }

  /** Whether the mirror waits for an operator to take one of the {@link #waysOn}. */
  public static boolean awaitsChoice(MirrorRow row) {
    return row.getBaseLost() && row.getRecord().getState() == State.PAUSED;
  }

  private MirrorRow of(VolumeRecord volume, MirrorRecord source, Follower follower) {
    MirrorRow.Builder row = begin(volume).setFollower(follower.getName());
    row.getRecordBuilder()
        .setState(source.getState())
        .setReport(follower.getReport())
        .getSettingsBuilder()
        .setEverySeconds(follower.getEverySeconds());
    if (follower.hasCopied()) {
      row.getNewestBuilder().setPair(follower.getCopied());
    }
    Optional<SessionRecord> reader =
        catalogue.sessions().stream()
            .filter(each -> each.getKind() == SessionKind.MIRROR_READER)
            .filter(each -> each.getVolume() == volume.getVolume())
            .filter(each -> Followers.name(each).equals(follower.getName()))
            .findFirst();
    reader.ifPresent(session -> row.setService(session.getHost()));
    Pair copied = follower.getCopied();
    if (source.getState() == State.DEMOTED
        && copied.getDemoted()
        && copied.getTakenMs() >= source.getSinceMs()) {
      // The mirror has everything, and falls silent when it is promoted.
      return row.build();
    }
    setLag(row, copied.getTakenMs(), follower.getSinceMs());
    String silence = Phrases.duration(Math.max(0, nowMs - follower.getHeardMs()));
    return row.setCause(
            cause(row, reader.isPresent() ? "" : "it was last heard " + silence + " ago"))
        .build();
  }

  private static MirrorRow.Builder begin(VolumeRecord volume) {
    return MirrorRow.newBuilder().setVolume(volume.getName()).setVolumeId(volume.getVolume());
  }

  /**
   * @param copiedMs 0 = there is no copy
   * @param sinceMs when following began. It then has three intervals to catch up.
   */
  private void setLag(MirrorRow.Builder row, long copiedMs, long sinceMs) {
    row.setLagMs(Math.max(0, nowMs - (copiedMs == 0 ? sinceMs : copiedMs)));
    long allowedMs = LATE_INTERVALS * row.getRecord().getSettings().getEverySeconds() * 1000;
    boolean catchesUp = row.getRecord().getState() != State.PAUSED && nowMs - sinceMs <= allowedMs;
    row.setLate(row.getLagMs() > allowedMs && !catchesUp);
  }

  /**
   * @param absence empty if the service runs
   */
  private static String cause(MirrorRow.Builder row, String absence) {
    String error = row.getRecord().getReport().getError();
    if (!absence.isEmpty()) {
      return because(absence, error);
    }
    if (!error.isEmpty() || !row.getLate()) {
      return error;
    }
    return row.hasNewest()
        ? "a round takes longer than the interval"
        : "the first copy is still under way";
  }

  private static String because(String cause, String error) {
    return error.isEmpty() ? cause : cause + "; the last error was: " + error;
  }
}
