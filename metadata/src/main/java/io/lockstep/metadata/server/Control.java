package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Quotas;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.RenewSessionReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SetReclaimRight;
import io.lockstep.wire.message.StatFilesystem;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Routes the requests about sessions, storage daemons, replica sets and volumes to the parts of one
 * {@link Leadership}. Confined to the master agent.
 */
final class Control {
  private static final Reply ENDED =
      Replies.failure(ErrorCode.NOT_LEADER, "this master does not lead any more");

  private final Leadership lead;
  private final MasterContext context;
  private final ProcessScopedParts.MasterName name;
  private final Quotas quotas;
  private final Heartbeats heartbeats;

  Control(Leadership lead) {
    this.lead = lead;
    this.context = lead.context;
    this.name = lead.lasting.name();
    this.quotas = lead.accounts.quotas();
    this.heartbeats = new Heartbeats(lead);
  }

  void serve(Request request, Responder responder) {
    context.serve(responder::reply, ENDED, then -> route(request, responder.peer(), then));
  }

  /** Runs {@code add} when the file may get its segment (P31), or else refuses the request. */
  void beforeSegment(Request request, Responder responder, Runnable add) {
    context.serve(
        reply -> {
          if (Replies.isOk(reply)) {
            add.run();
          } else {
            responder.reply(reply);
          }
        },
        ENDED,
        then -> lead.setLists.beforeSegment(request.getAddSegment().getInode(), then));
  }

  private void route(Request request, PeerIdentity peer, Consumer<Reply> then) {
    switch (request.getBodyCase()) {
      case RENEW_SESSION -> afterReclaimRight(request, () -> renew(request, peer, then));
      case CLOSE_SESSION -> close(request.getSession(), then);
      case STAT_FILESYSTEM -> then.accept(statFilesystem(request.getStatFilesystem()));
      case GET_QUOTA_ROOM ->
          then.accept(quotas.room(request.getSession(), request.getGetQuotaRoom().getAccount()));
      case SET_QUOTA -> lead.accounts.set(request.getSetQuota(), then);
      case LIST_QUOTAS -> then.accept(lead.accounts.list(request.getListQuotas()));
      case NOTE_BACKUP ->
          context.log(LogOperation.newBuilder().setNoteBackup(request.getNoteBackup()), then);
      case CONFIGURE_VOLUME -> configure(request.getConfigureVolume(), then);
      case REPORT_MEMBER ->
          lead.reports.onReport(request.getSession(), request.getReportMember(), then);
      case REGISTER_DAEMON -> heartbeats.register(request.getRegisterDaemon(), then);
      case REPORT_DOWN -> heartbeats.down(request.getReportDown(), then);
      case DAEMON_HEARTBEAT -> heartbeats.heartbeat(request.getDaemonHeartbeat(), then);
      case REPORT_TALLY -> context.logTally(request.getReportTally(), then);
      case REPORT_HEALED -> lead.sets.onHealed(request.getReportHealed(), then);
      case CREATE_VOLUME ->
          lead.volumes.create(request.getCreateVolume(), timeoutNs(request), then);
      case CHANGE_VOLUME -> lead.placement.change(request.getChangeVolume(), then);
      case GIVE_UP_SETS ->
          context.log(LogOperation.newBuilder().setGiveUpSets(request.getGiveUpSets()), then);
      case SET_HEAL_RATE ->
          context.log(LogOperation.newBuilder().setSetHealRate(request.getSetHealRate()), then);
      case RAISE_LEVEL -> lead.upgrades.raise(request.getRaiseLevel().getLevel(), then);
      case DELETE_VOLUME -> lead.deleted.delete(request.getDeleteVolume(), then);
      case UNDELETE_VOLUME -> lead.deleted.undelete(request.getUndeleteVolume(), then);
      case CREATE_SNAPSHOT -> lead.snapshots.create(request.getCreateSnapshot(), 0, then);
      case DELETE_SNAPSHOT -> lead.snapshots.delete(request.getDeleteSnapshot(), then);
      case SCHEDULE_SNAPSHOTS ->
          context.log(
              LogOperation.newBuilder().setScheduleSnapshots(request.getScheduleSnapshots()), then);
      case REVERT_SNAPSHOT ->
          context.log(
              LogOperation.newBuilder().setRevertSnapshot(request.getRevertSnapshot()), then);
      case CLONE_SNAPSHOT -> beginClone(request.getCloneSnapshot(), then);
      case CHANGE_MIRROR -> lead.mirrors.change(request.getChangeMirror(), name.cluster(), then);
      case LIST_MIRRORS -> then.accept(lead.mirrors.list(request.getListMirrors()));
      case ADVANCE_MIRROR ->
          lead.mirrors.advance(request.getSession(), request.getAdvanceMirror(), then);
      case ASK_SOURCE -> lead.mirrors.ask(request.getSession(), request.getAskSource(), then);
      case LIST_EVENTS -> then.accept(EventRecorder.list(context, request.getListEvents()));
      case NOTE_ACTION -> then.accept(Replies.OK); // The ChangeRecorder does the rest.
      case LIST_VOLUMES -> then.accept(lead.status.volumes(request.getListVolumes()));
      case GET_VOLUME -> then.accept(lead.status.volume(request.getGetVolume().getName()));
      case CLUSTER_STATUS -> then.accept(lead.mirrors.addRows(status()));
      case RETIRE_DAEMON ->
          lead.placement.retire(
              request.getRetireDaemon(),
              reply -> then.accept(lead.restored.onRetired(request.getRetireDaemon(), reply)));
      case CONFIGURE_DAEMON -> lead.placement.configure(request.getConfigureDaemon(), then);
      case ACCEPT_OLD_COPIES -> lead.replicaOrders.accept(request.getAcceptOldCopies(), then);
      case CHOOSE_HISTORY -> then.accept(lead.restored.forks().choose(request.getChooseHistory()));
      case REBUILD_REPLICAS -> lead.replicaOrders.rebuild(request.getRebuildReplicas(), then);
      case FORGET_DAEMON -> lead.placement.forget(request.getForgetDaemon(), then);
      case SET_REPAIR -> lead.placement.set(request.getSetRepair(), then);
      case SCRUB_SIZES -> lead.sizes.serve(request.getScrubSizes(), then);
      case SURVEY_SPACE -> lead.surveys.serve(request.getSurveySpace(), peer, then);
      case LIST_MOVES ->
          then.accept(
              request.getListMoves().getForecastsLosses()
                  ? lead.placement.losses()
                  : lead.placement.moves());
      case REVOKE_IDENTITY -> lead.lockdHost.revoke(request.getRevokeIdentity(), then);
      default ->
          then.accept(
              Replies.failure(
                  ErrorCode.BAD_REQUEST, "the master serves no " + request.getBodyCase()));
    }
  }

  private Reply statFilesystem(StatFilesystem asked) {
    if (asked.getReplicas() > 0) {
      return lead.status.roomFor(asked.getReplicas(), asked.getDiskClass());
    }
    long volume = asked.getVolume();
    return quotas.addForCaller(asked, quotas.limit(volume, lead.status.statFilesystem(volume)));
  }

  private Reply status() {
    Lockd.Summary lockd = lead.lasting.lockd().summary();
    Reply status =
        lead.status.cluster(
            name.cluster(),
            name.version(),
            name.address().get(),
            lead.sizes.rows(),
            lead.restored,
            ClusterStatusReply.newBuilder()
                .setShortOfHeap(lead.leaseRoom.isShort())
                .setInGrace(lockd.inGrace())
                .setLeases(lockd.leases())
                .build());
    return lead.accounts.addWarnings(lead.backups.addTo(status));
  }

  /** A clone begins on the disks of its origin, so a class of its own only has to exist. */
  private void beginClone(CloneSnapshot clone, Consumer<Reply> then) {
    Reply checked = lead.placement.checkClass(clone.getOptions().getDiskClass(), 0);
    if (Replies.isOk(checked)) {
      context.log(LogOperation.newBuilder().setCloneSnapshot(clone), then);
    } else {
      then.accept(checked);
    }
  }

  private void configure(ConfigureVolume change, Consumer<Reply> then) {
    Reply checked = lead.placement.checkClass(change);
    if (!Replies.isOk(checked)) {
      then.accept(checked);
      return;
    }
    context.log(
        LogOperation.newBuilder().setConfigureVolume(change),
        reply -> {
          if (Replies.isOk(reply)) {
            long volume = reply.getVolume().getVolume().getVolume();
            lead.lasting
                .delegations()
                .recall(quotas.onConfigured(volume), context.times().operationNs(), _ -> {});
          }
          then.accept(reply);
        });
  }

  private long timeoutNs(Request request) {
    long timeoutMs = Integer.toUnsignedLong(request.getTimeoutMs());
    return timeoutMs == 0
        ? context.times().operationNs()
        : TimeUnit.MILLISECONDS.toNanos(timeoutMs);
  }

  // ---- sessions

  /** A hard mount gets its reclaim right with its first renewal (P32). */
  private void afterReclaimRight(Request renewal, Runnable then) {
    Sessions sessions = lead.lasting.sessions();
    long session = renewal.getSession();
    if (renewal.getRenewSession().getHard()
        && sessions.kind(session) != SessionKind.MIRROR_WRITER
        && sessions.kind(session) != SessionKind.MIRROR_READER
        && sessions.reclaimRight(session) == 0
        && sessions.contains(session)) {
      context.log(
          LogOperation.newBuilder()
              .setSetReclaimRight(SetReclaimRight.newBuilder().setSession(session)),
          _ -> then.run());
    } else {
      then.run();
    }
  }

  private void renew(Request request, PeerIdentity peer, Consumer<Reply> then) {
    Sessions sessions = lead.lasting.sessions();
    OpenTable openTable = lead.lasting.openTable();
    long session = request.getSession();
    if (!sessions.renew(session, peer, context.nowNs())) {
      if (sessions.contains(session)) {
        // The mount has the rest of the session's life to write back (P13).
        then.accept(Replies.failure(ErrorCode.BUSY, "session " + session + " is about to end"));
      } else {
        then.accept(Replies.failure(ErrorCode.SESSION_ENDED, "session " + session + " has ended"));
      }
      return;
    }
    quotas.onRenewed(session);
    RenewSession renewal = request.getRenewSession();
    if (renewal.hasPrograms()) {
      openTable.programs().onListed(session, renewal.getPrograms());
    }
    openTable.tell(session, renewal.getOpenInodesList(), renewal.getOpenInodesComplete());
    openTable.onKept(session, renewal.getKeptInodes());
    then.accept(
        Reply.newBuilder()
            .setRenewSession(
                RenewSessionReply.newBuilder()
                    .setLevel(context.level())
                    .setGrowth(lead.growth.terms(sessions.volume(session)))
                    .setLeaseBudget(
                        openTable.leaseBudget(session, lead.lasting.lockd().leasesMax()))
                    .setReclaimRight(sessions.reclaimRight(session))
                    .setWantsOpenInodes(!openTable.isComplete(session))
                    .setLockdTerm(lead.lasting.lockdTerm().getAsLong())
                    .addAllEpochs(lead.sets.epochsOf(sessions.volume(session)))
                    .addAllMasters(name.masters().get()))
            .build());
  }

  private void close(long session, Consumer<Reply> then) {
    if (session == 0) {
      then.accept(Replies.failure(ErrorCode.BAD_REQUEST, "there is no session to close"));
      return;
    }
    lead.lockdHost.endSession(session, true, EventOperations.CLOSED_BY_CLIENT, then);
  }
}
