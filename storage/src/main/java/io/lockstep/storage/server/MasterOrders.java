package io.lockstep.storage.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.repair.Scrubber;
import io.lockstep.storage.server.repair.StaleMarks;
import io.lockstep.storage.server.replicas.AdoptedConfigs;
import io.lockstep.storage.server.replicas.StampRecorder;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.AdoptConfig;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Carries out the master's orders to make or delete a replica, or to adopt a configuration, and
 * starts the work that follows from each adopted one. Confined to the control agent, but for {@link
 * #close}.
 */
final class MasterOrders {
  private final DaemonContext context;
  private final AdoptedConfigs configs;
  private final ReplicaLifecycle replicas;
  private final StampRecorder stamps;
  private final Heals heals;
  private final Scrubber scrubber;
  private final StaleMarks staleMarks;
  private final Set<Long> inStep = new HashSet<>();
  private volatile boolean closing;

  MasterOrders(
      DaemonContext context,
      AdoptedConfigs configs,
      ReplicaLifecycle replicas,
      StampRecorder stamps,
      Heals heals,
      Scrubber scrubber) {
    this.context = context;
    this.configs = configs;
    this.replicas = replicas;
    this.stamps = stamps;
    this.heals = heals;
    this.scrubber = scrubber;
    this.staleMarks = new StaleMarks(context);
  }

  /** No heal begins from now on. */
  void close() {
    closing = true;
  }

  void delete(DeleteReplica request, Responder responder) {
    replicas.delete(request, (code, message) -> answer(responder, code, message));
  }

  void adopt(AdoptConfig request, Responder responder) {
    configs.adopt(
        request.getConfig(),
        (code, message) -> {
          answer(responder, code, message);
          if (code.isOk() && request.getHeal()) {
            long set = request.getConfig().getSet();
            long epoch = request.getConfig().getEpoch();
            context.toControl(() -> maybeHeal(set, epoch));
          }
        });
  }

  /**
   * An old copy must not make the replica of a new set: the true directory would return without it,
   * and count as in step (P30). It may even repeat the incarnation that the order names, so only
   * the master can tell. A fallback, which wants that copy, names no run.
   */
  void ensure(Request request, boolean registered, Responder responder) {
    boolean isForAnother =
        !registered
            && request.getEnsureReplica().getConfig().getMembersList().stream()
                .filter(
                    member -> member.getDaemon().equals(Convert.message(context.data().daemon())))
                .anyMatch(member ->
                    member.getMode() == MemberMode.RW.number() && member.getIncarnation() != 0);
    if (isForAnother) {
      responder.fail(ErrorCode.BUSY, "the master has not answered this daemon yet");
      return;
    }
    try {
      stamps.forgetDeleted(request.getEnsureReplica().getSet());
      replicas.ensure(request.getEnsureReplica(), onEnsured(request, responder));
    } catch (Outcome e) {
      responder.fail(e.code(), e.getMessage());
    }
  }

  private BiConsumer<ErrorCode, String> onEnsured(Request request, Responder responder) {
    return (code, message) -> {
      if (code.isOk() && request.getEnsureReplica().hasConfig()) {
        adopt(
            AdoptConfig.newBuilder().setConfig(request.getEnsureReplica().getConfig()).build(),
            responder);
        Replica replica = context.replicas().get(request.getEnsureReplica().getSet());
        onAdopted(replica, replica.view());
      } else {
        answer(responder, code, message);
      }
    };
  }

  private void maybeHeal(long set, long epoch) {
    if (!closing) {
      heals.start(set, epoch);
    }
  }

  void onAdopted(Replica replica, Replica.View view) {
    boolean wasHealing = heals.onEpoch(replica.set, view.epoch());
    if (view.mode() != MemberMode.RW) {
      inStep.remove(replica.set);
      return;
    }
    if (inStep.add(replica.set)) {
      if (wasHealing && !replica.isLost()) {
        // This configuration has overtaken the answer to the heal's report.
        replica.onHealed();
      }
      replicas.onInStep(replica.set);
      scrubber.tick();
    }
    staleMarks.onInStep(replica);
  }

  private static void answer(Responder responder, ErrorCode code, String message) {
    if (code.isOk()) {
      responder.ok();
    } else {
      responder.fail(code, message);
    }
  }
}
