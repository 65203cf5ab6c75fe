package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.StampFile;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.Tallies;
import io.lockstep.wire.message.DaemonMemory;
import io.lockstep.wire.message.DirectoryAge;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.RegisterDaemonReply;
import io.lockstep.wire.message.ReplicaHistory;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.StoredStamp;
import io.lockstep.wire.message.Tally;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the stamps that the leader sends, and tells what this daemon remembers (P30, P55). It
 * claims a stamp only when that is durable. Confined to the control agent, but for what says
 * otherwise.
 */
public final class StampRecorder {
  private static final Logger LOG = LoggerFactory.getLogger(StampRecorder.class);

  private final DaemonContext context;
  private final StampFile file;
  private final long startedNs;
  private volatile StoredStamp stored = StoredStamp.getDefaultInstance();
  private volatile LogStamp heard = LogStamp.getDefaultInstance();
  private boolean storing;
  private boolean failing;

  public StampRecorder(DaemonContext context) {
    this.context = context;
    this.file = new StampFile(context.data().root());
    this.startedNs = context.control().clock().wallTimeNs();
  }

  /** Called before the agents run. */
  public void open() throws IOException, Outcome {
    stored = file.read();
    heard = stored.getLog();
    if (!context.db().isUnopened()) {
      context.db().openTally();
    }
    // The record of a replica is removed only after its directory.
    if (!context.db().isUnopened()
        && context.db().records().isEmpty()
        && stored.getInStepMap().keySet().stream()
            .map(context.directories()::directory)
            .anyMatch(Files::exists)) {
      throw new DamagedDatabase(context.data().database() + " is empty, though there are replicas");
    }
  }

  /** The newest state of the log that this daemon knows. Any thread may ask. */
  public LogStamp heard() {
    return heard;
  }

  /** Without its database, a directory is older than all that the log can remember (P36). */
  DirectoryAge age() {
    if (context.db().isUnopened()) {
      return DirectoryAge.getDefaultInstance();
    }
    DirectoryAge.Builder age =
        DirectoryAge.newBuilder()
            .setStamp(stored.getLog().getNumber())
            .setIncarnation(context.data().incarnation())
            .setStartedNs(startedNs);
    boolean known = context.db().tally().isCounting() || !context.db().isTakenAsItIs();
    if (known && context.data().level() >= FeatureLevel.SEVENTH) {
      age.setTally(stored.getReadmittedBatches() + context.db().tally().batches());
    }
    return age.build();
  }

  /** The master has accepted this run, or its heartbeat. */
  void onAccepted() {
    if (context.data().level() >= FeatureLevel.SEVENTH) {
      context.db().tally().start();
    }
  }

  /** Covers all that is durable by now. Empty below feature level 7. Any thread may ask. */
  public Optional<Tally> tally() {
    return context.db().tally().isCounting()
        ? Optional.of(Tallies.of(Convert.message(context.data().daemon()), age()))
        : Optional.empty();
  }

  /** Adds the tally to an answer that confirms something. Any thread may use the result. */
  public Responder withTally(Responder responder) {
    return responder.through((reply, payload) ->
        responder.reply(
            tally()
                .filter(_ -> Replies.isOk(reply))
                .map(tally -> reply.toBuilder().setTally(tally).build())
                .orElse(reply),
            payload));
  }

  DaemonMemory memory() {
    return DaemonMemory.newBuilder().setOwn(age()).setLog(heard).build();
  }

  /** The last stamp at which the replica of this set was in step; 0 = none. */
  public long inStepAt(long set) {
    return stored.getInStepOrDefault(set, 0);
  }

  List<ReplicaHistory> histories() {
    return stored.getHistoriesList();
  }

  /** Takes the stamp from the answer to a heartbeat, which never waits for the disk. */
  void onStamp(LogStamp stamp, List<SetEpoch> epochs) {
    if (stamp.getIndex() > heard.getIndex()) {
      heard = stamp;
    }
    if (storing || heard.getNumber() < stored.getLog().getNumber()) {
      return;
    }
    StoredStamp next = withReplicas(heard, epochs);
    // A replica that has got in step since would seem rolled back until the next stamp (P31).
    if (heard.getNumber() > stored.getLog().getNumber()
        || next.getInStepMap().entrySet().stream()
            .anyMatch(each -> each.getValue() > inStepAt(each.getKey()))) {
      storing = context.onIo(() -> store(next));
    }
  }

  /** Makes an old copy count as current again. The master has taken its replicas out of step. */
  void onReadmission(RegisterDaemonReply reply) throws IOException, Outcome {
    context.data().raiseLevel(reply.getLevel());
    context.data().raiseIncarnationAbove(reply.getRemembered().getIncarnation());
    StoredStamp next =
        (context.db().isUnopened() ? StoredStamp.newBuilder() : stored.toBuilder())
            .setLog(reply.getReadmission())
            .setReadmittedBatches(
                Math.max(0, reply.getRemembered().getTally() - context.db().tally().batches()))
            .build();
    file.write(next);
    stored = next;
    heard = next.getLog();
  }

  /** Called before a replica is made. An empty one must not pass for its deleted predecessor. */
  public void forgetDeleted(long set) throws Outcome {
    if (inStepAt(set) == 0 || context.replicas().containsKey(set)) {
      return;
    }
    if (storing) {
      throw new Outcome(ErrorCode.BUSY, "a stamp is being stored");
    }
    StoredStamp next =
        stored.toBuilder()
            .removeInStep(set)
            .clearHistories()
            .addAllHistories(historiesOf(other -> other != set))
            .build();
    try {
      file.write(next);
    } catch (IOException e) {
      throw new Outcome(ErrorCode.IO_ERROR, IoReason.withFile(e));
    }
    stored = next;
  }

  private StoredStamp withReplicas(LogStamp stamp, List<SetEpoch> epochs) {
    Map<Long, Long> told = new HashMap<>();
    epochs.forEach(each -> told.put(each.getSet(), each.getEpoch()));
    StoredStamp.Builder next =
        StoredStamp.newBuilder().setLog(stamp).setReadmittedBatches(stored.getReadmittedBatches());
    ReplicaHistory.Builder present = ReplicaHistory.newBuilder();
    present.getLogBuilder().setLineage(stamp.getLineage()).setApplied(stamp.getIndex());
    Set<Long> others = new HashSet<>();
    for (Replica replica : context.replicas().values()) {
      if (isInStep(replica, told.getOrDefault(replica.set, 0L))) {
        next.putInStep(replica.set, stamp.getNumber());
        present.addSets(replica.set);
      } else {
        next.putInStep(replica.set, inStepAt(replica.set));
        others.add(replica.set);
      }
    }
    return next.addAllHistories(historiesOf(others::contains)).addHistories(present).build();
  }

  private List<ReplicaHistory> historiesOf(Predicate<Long> wanted) {
    List<ReplicaHistory> kept = new ArrayList<>();
    for (ReplicaHistory history : histories()) {
      List<Long> sets = history.getSetsList().stream().filter(wanted).toList();
      if (!sets.isEmpty()) {
        kept.add(history.toBuilder().clearSets().addAllSets(sets).build());
      }
    }
    return kept;
  }

  /** A restored master knows no epoch of a set until it has compared the stamps of its members. */
  private static boolean isInStep(Replica replica, long leadersEpoch) {
    Replica.View view = replica.view();
    return leadersEpoch != 0
        && leadersEpoch <= view.epoch()
        && view.mode() == MemberMode.RW
        && view.config().open()
        && !replica.isLost();
  }

  /** Runs on an I/O thread. */
  private void store(StoredStamp next) {
    try {
      file.write(next);
      context.toControl(() -> onStored(next));
    } catch (IOException e) {
      context.toControl(() -> onFailed(e));
    }
  }

  private void onStored(StoredStamp next) {
    stored = next;
    storing = false;
    failing = false;
  }

  private void onFailed(IOException cause) {
    if (!failing) {
      LOG.warn(
          "the stamp is not stored, so a rollback may go unnoticed: {}", IoReason.withFile(cause));
    }
    storing = false;
    failing = true;
  }
}
