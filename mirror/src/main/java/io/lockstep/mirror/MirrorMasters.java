package io.lockstep.mirror;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.AskSource;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorPosition;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorReport;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.PairRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SourceReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Talks to the masters of both sites about one mirror: reads its record, logs positions, and
 * reports. It keeps the newest answer of the mirror's master. No answer of a source that has lost
 * the base gets past it, since that source may have gone back in time (P51). Confined to the
 * walking thread.
 */
final class MirrorMasters {
  private static final long CALL_NS = Times.DEFAULT.operationNs();
  private static final long SNAPSHOT_NS = TimeUnit.SECONDS.toNanos(60);
  private static final long LAST_WORDS_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long REPORT_NS = TimeUnit.SECONDS.toNanos(30);
  private static final int FORMAT = 1;
  private static final String LOST_BASE =
      "the source has lost the original of the newest copy, as after a metadata restore";

  private final MasterPort mirror;
  private final MasterPort source;
  private final String sourceVolume;
  private final Clock clock;
  private final LinkPacer link;
  private MirrorRow row = MirrorRow.getDefaultInstance();
  private int level;
  private long serial;
  private long sourceReportNs;

  MirrorMasters(
      MasterPort mirror, MasterPort source, String sourceVolume, Clock clock, LinkPacer link) {
    this.sourceVolume = sourceVolume;
    this.mirror = mirror;
    this.source = source;
    this.clock = clock;
    this.link = link;
    this.sourceReportNs = clock.nowNs();
  }

  static MirrorPosition.Builder newPosition() {
    return MirrorPosition.newBuilder().setFormat(FORMAT);
  }

  /** Null if there is none, or if another version has written it. */
  static @Nullable MirrorPosition position(ByteString logged) {
    try {
      MirrorPosition position = MirrorPosition.parseFrom(logged);
      return position.getFormat() == FORMAT ? position : null;
    } catch (InvalidProtocolBufferException _) {
      return null;
    }
  }

  MirrorRow row() {
    return row;
  }

  MirrorRecord record() {
    return row.getRecord();
  }

  /** The id of the pair that the live tree stems from; 0 = none. */
  long base() {
    return row.getNewestIsBase() ? row.getNewest().getPair().getId() : 0;
  }

  /** The id of the pair that the source must keep, also during a resync; 0 = none. */
  private long needed() {
    // A master of version 0.6 does not name it.
    return row.getBasePair() != 0 ? row.getBasePair() : base();
  }

  /** The mirror's session is open, in a cluster with this feature level. */
  void onOpened(int featureLevel) {
    level = featureLevel;
  }

  /** The orders that wait. */
  List<MirrorOrder> orders(MirrorOrder.Kind... kinds) {
    return record().getOrdersList().stream()
        .filter(order -> !order.getDone() && List.of(kinds).contains(order.getKind()))
        .toList();
  }

  void read() throws Outcome {
    send(AdvanceMirror.newBuilder(), CALL_NS);
  }

  void log(AdvanceMirror.Builder change) throws Outcome {
    log(change, CALL_NS);
  }

  private void log(AdvanceMirror.Builder change, long timeoutNs) throws Outcome {
    serial++;
    send(change.setSerial(serial), timeoutNs);
  }

  void commit(long pair) throws Outcome {
    send(AdvanceMirror.newBuilder().setCommit(pair), SNAPSHOT_NS);
  }

  private void send(AdvanceMirror.Builder request, long timeoutNs) throws Outcome {
    Reply reply = mirror.ask(Request.newBuilder().setAdvanceMirror(request).build(), timeoutNs);
    row = reply.getMirrors().getMirrors(0);
    link.limit(record().getSettings().getBytesPerSecond());
  }

  /** Ends those of these orders that still wait. */
  void end(List<Long> ids, String failure, String result) throws Outcome {
    for (MirrorOrder order : record().getOrdersList()) {
      if (!order.getDone() && ids.contains(order.getId())) {
        MirrorOrder.Builder done = order.toBuilder().setDone(true);
        log(AdvanceMirror.newBuilder().setDone(done.setFailure(failure).setResult(result)));
      }
    }
  }

  SourceReply pairs() throws Outcome {
    return ask(AskSource.newBuilder(), CALL_NS);
  }

  /** Null if the source has no such pair. */
  static @Nullable PairRow find(SourceReply source, long id) {
    return source.getPairsList().stream()
        .filter(each -> id != 0 && each.getPair().getId() == id)
        .findAny()
        .orElse(null);
  }

  PairRow makeTarget(long id) throws Outcome {
    PairRow made =
        find(ask(AskSource.newBuilder().setTarget(id).setBase(needed()), SNAPSHOT_NS), id);
    if (made == null) {
      throw new Outcome(ErrorCode.BUSY, "the source has not completed its snapshot");
    }
    return made;
  }

  /** Sets the totals of a walk through the whole volume, which may have changed since. */
  MirrorPosition.Builder withTotals(MirrorPosition.Builder position) throws Outcome {
    Request get =
        Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName(sourceVolume)).build();
    VolumeRow found = source.ask(get, CALL_NS).getVolume().getVolume();
    return position.setTotalBytes(found.getChargedBytes()).setTotalFiles(found.getChargedFiles());
  }

  /** Logs a change with a report. The source hears of it if it has not for a while. */
  void report(AdvanceMirror.Builder change, String activity, MirrorPosition position)
      throws Outcome {
    change
        .getReportBuilder()
        .setActivity(activity)
        .setDoneBytes(position.getDoneBytes())
        .setDoneFiles(position.getDoneFiles())
        .setTotalBytes(position.getTotalBytes())
        .setTotalFiles(position.getTotalFiles());
    log(change);
    maybeReportToSource();
  }

  /** Returns whether it has. */
  boolean maybeReportToSource() throws Outcome {
    boolean due = clock.nowNs() - sourceReportNs >= 0;
    if (due) {
      reportToSource(record().getReport());
    }
    return due;
  }

  /** Says that nothing is under way or wrong. The source then deletes the former base. */
  void reportIdle() throws Outcome {
    log(AdvanceMirror.newBuilder().setReport(MirrorReport.getDefaultInstance()));
    reportToSource(MirrorReport.getDefaultInstance());
  }

  void reportFailure(String error) throws Outcome {
    MirrorReport.Builder report = record().getReport().toBuilder().setError(error);
    log(AdvanceMirror.newBuilder().setReport(report), LAST_WORDS_NS);
  }

  void reportFailureToSource() throws Outcome {
    askSource(reportOf(record().getReport()), LAST_WORDS_NS);
  }

  private void reportToSource(MirrorReport report) throws Outcome {
    ask(reportOf(report), CALL_NS);
    sourceReportNs = clock.nowNs() + REPORT_NS;
  }

  private AskSource.Builder reportOf(MirrorReport report) {
    long everySeconds = record().getSettings().getEverySeconds();
    return AskSource.newBuilder().setBase(needed()).setEverySeconds(everySeconds).setReport(report);
  }

  private SourceReply ask(AskSource.Builder question, long timeoutNs) throws Outcome {
    SourceReply reply = askSource(question, timeoutNs);
    if (needed() != 0 && find(reply, needed()) == null) {
      onBaseLost(reply);
    }
    return reply;
  }

  /**
   * Pauses the mirror. An older log can neither do that nor keep the base, so there each try fails
   * until an operator orders a resync.
   */
  private void onBaseLost(SourceReply reply) throws Outcome {
    if (level >= FeatureLevel.SEVENTH) {
      String pauses = LOST_BASE + ", so the mirror pauses";
      askSource(reportOf(MirrorReport.newBuilder().setError(pauses).build()), CALL_NS);
      log(AdvanceMirror.newBuilder().setLostBase(needed()));
      throw new Outcome(ErrorCode.READ_ONLY, pauses);
    }
    if (orders(MirrorOrder.Kind.RESYNC).isEmpty()
        && find(reply, record().getRound().getTarget().getId()) == null) {
      throw new Outcome(
          ErrorCode.CONFLICT,
          LOST_BASE
              + ", and only feature level 7 can keep that copy: finish the upgrade of the mirror's cluster, or clone the copy there and run 'mirror resync'");
    }
  }

  private SourceReply askSource(AskSource.Builder question, long timeoutNs) throws Outcome {
    try {
      return source.ask(Request.newBuilder().setAskSource(question).build(), timeoutNs).getSource();
    } catch (Outcome e) {
      throw new Outcome(e.code(), "the source: " + e.getMessage());
    }
  }
}
