package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.metadata.history.ClusterTopics;
import io.lockstep.metadata.history.EventDetector;
import io.lockstep.metadata.history.MirrorTopics;
import io.lockstep.metadata.history.Survey;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Usage;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.AccountMaintenance;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.RecordEvents;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.TopicRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Surveys the cluster about once a second during one lead, and logs what the {@link EventDetector}
 * makes of that. Confined to the master agent.
 */
final class EventRecorder {
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(1);

  /** A round reads all sets, so a large cluster gets fewer rounds. */
  private static final long PAUSE_PER_SET_NS = TimeUnit.MILLISECONDS.toNanos(1);

  /** So long after its start, a leader has heard every process that runs. */
  private static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(10);

  /** Below the share for a warning, so that the history also sees an account get room again. */
  private static final double WATCHED_SHARE = 0.5;

  private static final int WATCHED_MAX = 256;

  private final MasterContext context;
  private final ProcessScopedParts lasting;
  private final Daemons daemons;
  private final AccountMaintenance accounts;
  private final EventDetector chronicle = new EventDetector();
  private final Set<String> asked = new HashSet<>();
  private final Set<String> answering = new HashSet<>();
  private final long beganNs;
  private final long beganIndex;
  private long standstillMs;

  EventRecorder(
      MasterContext context,
      ProcessScopedParts lasting,
      Daemons daemons,
      AccountMaintenance accounts) {
    this.accounts = accounts;
    this.context = context;
    this.lasting = lasting;
    this.daemons = daemons;
    this.beganNs = context.nowNs();
    this.beganIndex = context.appliedIndex();
  }

  static Reply list(MasterContext context, ListEvents wanted) {
    ListEventsReply page = context.read(state -> EventTable.list(state, wanted, wallMs(context)));
    return page == null
        ? Replies.failure(ErrorCode.CLOSING, "the master is closed")
        : Reply.newBuilder().setListEvents(page).build();
  }

  private static long wallMs(MasterContext context) {
    return TimeUnit.NANOSECONDS.toMillis(context.wallTimeNs());
  }

  void start(KvReader state) {
    long stampMs = new StampTable(state).timeMs();
    // The stamp has the time of another clock, and none is given while all disks are down.
    long silenceMs = TimeUnit.NANOSECONDS.toMillis(lasting.log().leaderSilenceNs());
    standstillMs = stampMs == 0 ? 0 : Math.min(silenceMs, wallMs(context) - stampMs);
    run();
  }

  /** Runs a round, and the next one after its notes are in the log. */
  private void run() {
    Survey survey = context.read(this::survey);
    Map<String, TopicRecord> topics = context.read(EventTable::topics);
    List<MirrorRow> mirrors =
        context.read(state -> new MirrorRows(state, context.wallTimeNs()).all());
    if (survey == null || topics == null || mirrors == null) {
      context.after(PAUSE_NS, this::run);
      return;
    }
    lasting.log().otherMasters().forEach(this::maybeAsk);
    EventDetector.Round round = chronicle.begin(topics, context.nowNs(), wallMs(context));
    mirrors.forEach(row -> new MirrorTopics(row, round).describe());
    RecordEvents events = ClusterTopics.describe(survey, round);
    long sets = survey.volumes().stream().mapToLong(volume -> volume.sets().size()).sum();
    Runnable next = () -> context.after(PAUSE_NS + sets * PAUSE_PER_SET_NS, this::run);
    if (events.equals(RecordEvents.getDefaultInstance())) {
      next.run();
    } else {
      context.log(LogOperation.newBuilder().setRecordEvents(events), _ -> next.run());
    }
  }

  private Survey survey(KvReader state) {
    Catalogue catalogue = new Catalogue(state);
    Map<Long, SetConfig> sets = new HashMap<>();
    catalogue.sets().forEach(set -> sets.put(set.getConfig().getSet(), Catalogue.config(set)));
    List<Survey.Volume> volumes = new ArrayList<>();
    for (VolumeRecord volume : catalogue.volumes()) {
      if (volume.getState() == VolumeRecord.State.LIVE && !volume.hasDeletion()) {
        Usage charged = lasting.namespace().charged(state, volume.getVolume());
        volumes.add(
            new Survey.Volume(
                volume,
                charged,
                volume.getSetsList().stream().map(sets::get).toList(),
                accounts.fullest(state, volume.getVolume(), WATCHED_SHARE, WATCHED_MAX)));
      }
    }
    ListMastersReply group = lasting.log().group();
    return new Survey(
        context.nowNs() - beganNs >= SILENCE_NS,
        new Survey.Group(
            group.getSelf(),
            beganIndex,
            standstillMs,
            group.getMastersList(),
            Set.copyOf(answering),
            group.getLacksRoom()),
        daemons.rows(context.nowNs()),
        volumes);
  }

  private void maybeAsk(String master, String address) {
    if (!address.isEmpty() && asked.add(master)) {
      OtherMasters.ask(lasting.peers(), address, context, reply -> onAnswer(master, reply));
    }
  }

  private void onAnswer(String master, Reply reply) {
    asked.remove(master);
    if (reply.getListMasters().getSelf().equals(master)) {
      answering.add(master);
    } else {
      answering.remove(master);
    }
  }
}
