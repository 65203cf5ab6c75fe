package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.Found;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.HealScheduler;
import io.lockstep.storage.heal.Healer;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.Listings;
import io.lockstep.storage.server.replicas.AdoptedConfigs;
import io.lockstep.storage.server.replicas.MasterLink;
import io.lockstep.storage.server.replicas.TallyReports;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PendingMark;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportHealed;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one {@link Healer} at one epoch. It carries out the healer's effects and returns the answers
 * to it, until the replica is RW or the epoch has ended. Confined to the control agent.
 */
public final class HealRunner implements RepairSteps.Machine {
  private static final Logger LOG = LoggerFactory.getLogger(HealRunner.class);
  private static final int PAGE_ENTRIES = 256;

  private final DaemonContext context;
  private final MasterLink master;
  private final TallyReports tallies;
  private final AdoptedConfigs configs;
  private final Listings listings;
  private final Replica replica;
  private final Replica.View view;
  private final Healer healer;
  private final HealPacer pacer;
  private final HealScheduler.Share share;
  private final RepairSteps steps;
  private final long beganNs;
  private final long copiedBefore;

  /** The highest offset that any try has reached in each unfinished object. */
  private final Map<Long, Long> reached = new HashMap<>();

  private boolean stopped;
  private long counted;

  public HealRunner(
      DaemonContext context,
      MasterLink master,
      TallyReports tallies,
      AdoptedConfigs configs,
      Listings listings,
      HealPacer pacer,
      Replica replica,
      long compared) {
    this.context = context;
    this.master = master;
    this.tallies = tallies;
    this.configs = configs;
    this.listings = listings;
    this.replica = replica;
    this.view = replica.view();
    this.pacer = pacer;
    this.share = pacer.join();
    this.beganNs = context.nowNs();
    this.copiedBefore = replica.healedBytes.sum();
    this.healer =
        new Healer(
            view.config().readers().stream().map(Member::id).toList(),
            compared,
            share::waveSize,
            pacer.busyKin());
    Repair first = new Repair(Repair.Kind.HEAL, 1, view.epoch(), Token.NONE);
    // Addresses may change within an epoch, so they are looked up for each call.
    this.steps =
        new RepairSteps(context, replica, first, member -> replica.view().address(member), this);
  }

  public long epoch() {
    return view.epoch();
  }

  public long objectsDone() {
    return healer.objectsDone();
  }

  public long objectsFound() {
    return healer.objectsFound();
  }

  public long copiedBytes() {
    return replica.healedBytes.sum() - copiedBefore;
  }

  public long ageMs() {
    return TimeUnit.NANOSECONDS.toMillis(context.nowNs() - beganNs);
  }

  public void start() {
    LOG.info(
        "set {}: heal begins at epoch {} from {}",
        Long.toHexString(replica.set),
        view.epoch(),
        view.config().readers().stream().map(Member::id).toList());
    replica.healClaims.endAll();
    replica.heal.onStarted(healer, view.epoch());
    run(healer.onStart());
  }

  /** Ends the heal because another epoch was adopted. Answers that still arrive are ignored. */
  public void stop() {
    stopped = true;
    share.leave();
    healer.onStopped();
  }

  private void run(List<HealEffect> effects) {
    if (healer.state() == Healer.State.REPAIRING || healer.state() == Healer.State.REPORTING) {
      replica.stalls.onAdvanced(replica.set, 0);
    }
    context.counters().healedObjects.add(healer.objectsDone() - counted);
    counted = healer.objectsDone();
    for (HealEffect effect : effects) {
      switch (effect) {
        case HealEffect.ListSource list -> listSource(list);
        case HealEffect.ListOwn list -> listOwn(list);
        case HealEffect.Compared compared -> onCompared(compared.inode());
        case HealEffect.Report _ -> afterTally(this::report, code -> run(healer.onReported(code)));
        case HealEffect.ClearPendingAt clear ->
            afterTally(() -> steps.run(clear), code -> onDone(clear.task(), code));
        case HealEffect.Pause pause ->
            context
                .control()
                .schedule(
                    pause.delayNs(), () -> ifRunning(() -> run(healer.onPauseOver(pause.sweep()))));
        case HealEffect.Compare compare -> {
          onReached(compare.inode(), compare.offset());
          inTurn(compare.task(), effect);
        }
        case HealEffect.Copy copy -> inTurn(copy.task(), effect);
        case HealEffect.Reuse reuse -> {
          onReached(reuse.inode(), reuse.firstBlock() * Limits.BLOCK_BYTES);
          steps.reuse(
              reuse,
              (code, equal) -> ifRunning(() -> run(healer.onReused(reuse.task(), code, equal))));
        }
        case HealEffect.StatSource stat -> {
          replica.healClaims.claim(stat.inode());
          steps.run(stat);
        }
        case HealEffect.DeleteLocal delete -> {
          replica.healClaims.end(delete.inode());
          steps.run(delete);
        }
        case HealEffect.Finish finish -> {
          reached.remove(finish.inode());
          replica.stalls.onAdvanced(replica.set, finish.inode());
          steps.run(finish);
        }
        case HealEffect.Begin _,
            HealEffect.GiveUp _,
            HealEffect.Discard _,
            HealEffect.Share _,
            HealEffect.SyncLocal _ ->
            steps.run(effect);
      }
    }
  }

  /** If the disk forgets a repair that no mark names any more, only the log can tell (P55). */
  private void afterTally(Runnable step, Consumer<ErrorCode> onFailed) {
    tallies.report(code -> ifRunning(code.isOk() ? step : () -> onFailed.accept(code)));
  }

  private void onReached(long inode, long offset) {
    if (offset > reached.getOrDefault(inode, -1L)) {
      reached.put(inode, offset);
      replica.stalls.onAdvanced(replica.set, inode);
    }
  }

  /** Runs a step that reads or copies bytes when the rate of the daemon allows it. */
  private void inTurn(long task, HealEffect effect) {
    share.add(task, () -> steps.run(effect));
    pacer.runDue();
  }

  private void endTurn(long task, long bytes) {
    share.onStepEnded(task, bytes, context.nowNs());
    pacer.runDue();
  }

  private void onCompared(long inode) {
    try {
      context.db().putCompared(replica.set, inode);
    } catch (IOException e) {
      replica.note("heal: its progress is not stored: " + e.getMessage());
    }
  }

  private void ifRunning(Runnable step) {
    if (context.replicas().get(replica.set) != replica) {
      // A deleted replica adopts no further epoch.
      stop();
    }
    if (!stopped) {
      step.run();
    }
  }

  private void listSource(HealEffect.ListSource effect) {
    Request.Builder request = Request.newBuilder();
    boolean tellsHighest = healer.lacksHighest(effect.member());
    if (effect.all()) {
      request.setListObjects(
          ListObjects.newBuilder()
              .setSet(replica.set)
              .setTellsHighest(tellsHighest)
              .setCursor(effect.cursor())
              .setEntriesMax(PAGE_ENTRIES));
    } else {
      request.setListMarks(
          ListMarks.newBuilder()
              .setSet(replica.set)
              .setEpoch(view.epoch())
              .setForMember(view.member())
              .setTellsHighest(tellsHighest)
              .setCursor(effect.cursor())
              .setEntriesMax(PAGE_ENTRIES));
    }
    Peer source = context.member(replica, effect.member(), replica.view().address(effect.member()));
    if (source == null) {
      onListed(effect, Replies.failure(ErrorCode.DISCONNECTED, "it is away"));
      return;
    }
    source.call(
        request.build(),
        context.options().callTimeoutNs(),
        (reply, payload) -> {
          payload.release();
          context.toControl(() -> onListed(effect, reply));
        });
  }

  private void onListed(HealEffect.ListSource effect, Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (!code.isOk()) {
      onFailure(
          0,
          "member "
              + effect.member()
              + " does not list its marks: "
              + code
              + " "
              + reply.getMessage());
      configs.onEpochHeard(replica.set, reply.getConfig().getEpoch());
    }
    ListMarksReply page = reply.getListMarks();
    if (page.hasHighest()) {
      healer.onHighest(effect.member(), page.getHighest());
    }
    boolean reuses = context.disks().getFirst().healRules().reusesFromRelatives();
    List<Found> found = new ArrayList<>();
    for (ObjectState object : page.getObjectsList()) {
      found.add(
          new Found(
              object.getInode(),
              pendingVersion(object),
              RepairSteps.dirty(object),
              object.getMissing(),
              RepairSteps.missedBy(object),
              reuses ? object.getEldest() : 0,
              object.getSize(),
              object.getKin()));
    }
    ErrorCode heard = code.isOk() && !reply.hasListMarks() ? ErrorCode.BAD_REQUEST : code;
    ifRunning(
        () -> run(healer.onListed(effect.sweep(), effect.member(), heard, found, page.getEnd())));
  }

  private long pendingVersion(ObjectState object) {
    for (PendingMark mark : object.getPendingList()) {
      if (mark.getMember() == view.member()) {
        return mark.getVersion();
      }
    }
    return 0;
  }

  private void listOwn(HealEffect.ListOwn effect) {
    boolean tellsHighest = healer.lacksHighest(view.member());
    context.onIo(() -> {
      Listings.OwnPage page = new Listings.OwnPage(List.of(), true);
      ErrorCode code = ErrorCode.OK;
      try {
        if (tellsHighest) {
          long highest = context.db().highestInode(replica.set);
          context.toControl(() -> healer.onHighest(view.member(), highest));
        }
        page = listings.own(replica.set, effect.cursor(), effect.all());
      } catch (IOException _) {
        code = ErrorCode.IO_ERROR;
      } catch (Outcome e) {
        code = e.code();
      }
      ErrorCode outcome = code;
      Listings.OwnPage found = page;
      context.toControl(() ->
          ifRunning(() ->
              run(healer.onOwnListed(effect.sweep(), outcome, found.objects(), found.end()))));
    });
  }

  private void report() {
    master.ask(
        Request.newBuilder()
            .setReportHealed(
                ReportHealed.newBuilder()
                    .setSet(replica.set)
                    .setEpoch(view.epoch())
                    .setMember(view.member())
                    .setIncarnation(context.data().incarnation())
                    .setReopens(steps.reopens()))
            .build(),
        reply -> ifRunning(() -> onReported(reply)));
  }

  private void onReported(Reply reply) {
    ErrorCode code = Replies.code(reply);
    LOG.info(
        "set {}: healed {} objects at epoch {}: master says {} {}",
        Long.toHexString(replica.set),
        healer.objectsDone(),
        view.epoch(),
        code,
        reply.getMessage());
    if (code.isOk()) {
      replica.onHealed();
    }
    run(healer.onReported(code));
    for (SetConfigMessage config : reply.getSetConfigs().getSetsList()) {
      configs.adopt(config, (_, _) -> {});
    }
  }

  @Override
  public void onStat(long task, ErrorCode code, SourceState found) {

    ifRunning(() -> run(healer.onStat(task, code, found)));
  }

  @Override
  public void onCompared(long task, ErrorCode code, byte[] source, byte[] local) {

    // Only the answer says how much there was to read. Copying the same bytes does not count again.
    long blocks = source.length / Integer.BYTES;
    endTurn(task, blocks * Limits.BLOCK_BYTES);
    ifRunning(() -> run(healer.onCompared(task, code, source, local)));
  }

  @Override
  public void onDone(long task, ErrorCode code) {

    endTurn(task, 0);
    ifRunning(() -> run(healer.onDone(task, code)));
  }

  @Override
  public void onBegun(long task, ErrorCode code, Regions scope) {
    ifRunning(() -> run(healer.onBegun(task, code, scope)));
  }

  @Override
  public void onFailure(long inode, String cause) {
    if (!stopped) {
      replica.healClaims.end(inode);
      replica.note("heal: " + cause);
      replica.stalls.onFailed(replica.set, inode, cause, context.nowNs());
    }
  }
}
