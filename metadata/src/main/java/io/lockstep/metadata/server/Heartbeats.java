package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.CallBacks;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.NewerReplicas;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonHeartbeatReply;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.RegisterDaemonReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportDown;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the registrations and heartbeats of storage daemons. Confined to the master agent. */
final class Heartbeats {
  private static final Logger LOG = LoggerFactory.getLogger(Heartbeats.class);

  private final Leadership lead;
  private final MasterContext context;
  private final Daemons daemons;
  private final NewerReplicas newer;

  Heartbeats(Leadership lead) {
    this.lead = lead;
    this.context = lead.context;
    this.daemons = lead.daemons;
    this.newer = new NewerReplicas(context, daemons, lead.sets, lead.oldCopies);
  }

  void register(RegisterDaemon said, Consumer<Reply> then) {
    if (said.getDaemon().size() != 16
        || said.getIncarnation() == 0
        || said.getAddress().isEmpty()) {
      then.accept(
          Replies.failure(
              ErrorCode.BAD_REQUEST, "a daemon registers with id, incarnation and address"));
      return;
    }
    UUID id = Convert.uuid(said.getDaemon());
    // A daemon that is refused, such as an old copy, sends no heartbeats (P32).
    lead.lasting.sessions().onHeard(context.nowNs());
    lead.callBacks.onRegister(
        id,
        said.getAddress(),
        daemons.address(id),
        refusal -> {
          if (refusal == null && !said.getDamage().isEmpty() && daemons.get(id) == null) {
            then.accept(
                Replies.failure(
                    ErrorCode.CORRUPT,
                    "its database is damaged, and the master knows no other copy of its files; if nobody needs them, start it with an empty directory"));
          } else if (refusal == null && said.hasBehind()) {
            registerOldCopy(id, said, then);
          } else if (refusal == null) {
            register(id, said, then);
          } else {
            LOG.warn("daemon {} is refused: {}", id, refusal.getMessage());
            then.accept(refusal);
          }
        });
  }

  /**
   * Acts only on the daemon's answer to what the log remembers now, never on a delayed one (P30).
   */
  private void registerOldCopy(UUID id, RegisterDaemon said, Consumer<Reply> then) {
    Reply.Builder refusal = lead.stamps.judge(id, said.getMemory()).toBuilder();
    if (!refusal.getRegisterDaemon().getRemembered().equals(said.getBehind())) {
      register(id, said, then);
      return;
    }
    lead.oldCopies.distrust(
        said,
        readmitted -> {
          if (readmitted) {
            refusal
                .getRegisterDaemonBuilder()
                .setReadmission(lead.stamps.of(id))
                .setLevel(context.level());
          }
          then.accept(refusal.build());
        });
  }

  /** A daemon knows a later state of the log than this master has (P30). */
  private void onOldLog(RegisterDaemon said) {
    LOG.error(
        "{} has seen entry {} of the log: this master is an old copy",
        said.getName(),
        said.getMemory().getLog().getIndex());
    lead.lasting.stopAsOld().run();
  }

  private void register(UUID id, RegisterDaemon said, Consumer<Reply> then) {
    DaemonRecord.Builder record =
        DaemonRecord.newBuilder()
            .setDaemon(said.getDaemon())
            .setIncarnation(said.getIncarnation())
            .setAddress(said.getAddress())
            .setVersion(said.getVersion())
            .setMachine(said.getMachine())
            .setName(daemons.uniqueName(id, said.getName()))
            .setZone(said.getZone())
            .setDiskClass(said.getDiskClass());
    if (said.hasMemory()) {
      record.setMemory(said.getMemory()).addAllOrderlyRuns(said.getOrderlyRunsList());
      if (context.level() < FeatureLevel.SEVENTH) {
        record.getMemoryBuilder().getOwnBuilder().clearTally();
      }
    }
    lead.stamps.beforeRegistration(id);
    context.log(
        LogOperation.newBuilder().setRegisterDaemon(record),
        reply -> {
          if (reply.getRegisterDaemon().getOldLog()) {
            onOldLog(said);
          }
          Reply admitted =
              Replies.isOk(reply)
                  ? newer.putAside(id, said.getReplicasList(), said.getHistoriesList())
                  : reply;
          if (!Replies.isOk(admitted)) {
            then.accept(admitted);
            return;
          }
          LOG.info(
              "{} registered: daemon {} at {} run {}",
              record.getName(),
              id,
              said.getAddress(),
              said.getIncarnation());
          // A backup from before a raise has a lower level than the daemons, which cannot go back.
          lead.upgrades.raise(said.getLevel(), _ -> {});
          daemons.onRegister(said, context.nowNs());
          lead.sets.onHeard(id, said.getIncarnation(), said.getReplicasList());
          then.accept(
              Reply.newBuilder()
                  .setRegisterDaemon(
                      RegisterDaemonReply.newBuilder()
                          .setLevel(context.level())
                          .setCluster(lead.lasting.name().cluster())
                          .setHealBytesPerSecond(lead.healBytesPerSecond)
                          .addAllSets(lead.sets.configsOf(id)))
                  .build());
        });
  }

  /**
   * A heartbeat counts at once, unless calls to the daemon have failed for a while. It does not
   * wait for the call that it begins: a busy daemon may answer late.
   */
  void heartbeat(DaemonHeartbeat said, Consumer<Reply> then) {
    UUID id = Convert.uuid(said.getDaemon());
    lead.lasting.sessions().onHeard(context.nowNs());
    daemons.onClock(said, TimeUnit.NANOSECONDS.toMillis(context.wallTimeNs()));
    if (daemons.tryCall(id)) {
      lead.callBacks.call(
          id, daemons.address(id), why -> daemons.onCalled(id, why, context.nowNs()));
    }
    if (newer.isAmong(id, said.getReplicasList(), said.getHistoriesList())) {
      then.accept(
          Reply.newBuilder()
              .setDaemonHeartbeat(DaemonHeartbeatReply.newBuilder().setRegister(true))
              .build());
      return;
    }
    String why = daemons.unreachable(id);
    answer(
        said, why.isEmpty() ? Replies.OK : CallBacks.unreachable(daemons.address(id), why), then);
  }

  private void answer(DaemonHeartbeat said, Reply outcome, Consumer<Reply> then) {
    UUID id = Convert.uuid(said.getDaemon());
    DaemonHeartbeatReply.Builder reply =
        DaemonHeartbeatReply.newBuilder()
            .setLevel(context.level())
            .addAllMasters(lead.lasting.name().masters().get())
            .addAllRevoked(lead.revoked.all())
            .setHealBytesPerSecond(lead.healBytesPerSecond);
    if (!daemons.isCurrent(said) || !lead.stamps.agreesWith(id, said.getMemory())) {
      reply.setRegister(true);
    } else if (Replies.isOk(outcome)) {
      daemons.onHeartbeat(said, context.nowNs());
      lead.backups.onHeartbeat(said);
      lead.deleted.onHeartbeat(said, reply);
      lead.stamps.onStored(id, said.getMemory().getOwn().getStamp());
      reply.setStamp(lead.stamps.of(id));
      reply.setStepDown(said.getDamaged() && lead.oldCopies.tryRelease(id, lead.sets.epochsOf(id)));
      // A daemon that has run since before the backup does not register with a restored master.
      lead.upgrades.raise(said.getLevel(), _ -> {});
      lead.revoked.onRemembered(said.getRevokedList(), context.level());
      lead.settler.maybeFetchMissing(said.getReplicasList());
      for (ReplicaRow replica : said.getReplicasList()) {
        if (lead.sets.epoch(replica.getSet()) == 0) {
          lead.restored.forks().onFound(id, replica.getSet(), said.getHistoriesList());
          lead.restored.onFound(id, replica);
        }
      }
      lead.sets.onHeard(id, said.getIncarnation(), said.getReplicasList());
    }
    reply.addAllEpochs(lead.sets.epochsOf(id));
    then.accept(outcome.toBuilder().setDaemonHeartbeat(reply).build());
  }

  /** Keeps why a daemon is down in its record. */
  void down(ReportDown said, Consumer<Reply> then) {
    if (said.getDaemon().size() != 16 || said.getReason().getText().isEmpty()) {
      then.accept(Replies.failure(ErrorCode.BAD_REQUEST, "a daemon reports its id and a reason"));
      return;
    }
    DaemonRecord record = daemons.recordWith(said, context.nowNs());
    if (record == null) {
      then.accept(Replies.OK);
      return;
    }
    LOG.info("{} is down: {}", record.getName(), said.getReason().getText());
    // The log keeps its own order to retire, and refuses this if a newer run has registered.
    context.log(
        LogOperation.newBuilder().setRegisterDaemon(record.toBuilder().clearRetirement()), then);
  }
}
