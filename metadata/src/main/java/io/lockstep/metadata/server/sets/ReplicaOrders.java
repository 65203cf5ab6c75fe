package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.CopyJudge;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.metadata.sets.TrustTable.Copy;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AcceptOldCopies;
import io.lockstep.wire.message.FallBack;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RebuildReplicas;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * Serves the two commands by which an operator says which replica is right (P30). Each stops at the
 * first refusal of the log, and can be repeated. Confined to the master agent.
 */
public record ReplicaOrders(MasterContext context, Daemons daemons, OldCopies oldCopies) {
  /** Has the replicas of one daemon healed in full, unless one of them may be a last copy. */
  public void rebuild(RebuildReplicas order, Consumer<Reply> then) {
    try {
      List<LogOperation.Builder> changes = new ArrayList<>();
      UUID daemon = Convert.uuid(order.getDaemon());
      for (CopyJudge set : setsOf(order.getVolume())) {
        if (set.config().memberOn(daemon) != null) {
          if (set.judge(daemon, Copy.SUSPECT, null) != Verdict.HEAL) {
            throw new Outcome(
                ErrorCode.NOT_ENOUGH_REPLICAS,
                "set %d has no other whole replica in step to copy from: see lockstep heal status"
                    .formatted(set.config().set()));
          }
          changes.add(set.renumber(daemon, "an operator rebuilds member %d"));
        }
      }
      if (changes.isEmpty()) {
        throw new Outcome(
            ErrorCode.NOT_FOUND, "this disk has no replica of volume '" + order.getVolume() + "'");
      }
      context.logAll(changes, then);
    } catch (Outcome e) {
      then.accept(Replies.failure(e.code(), e.getMessage()));
    }
  }

  /** Lets each set whose members in step are old copies or lost go on from its newest replica. */
  public void accept(AcceptOldCopies order, Consumer<Reply> then) {
    try {
      List<LogOperation.Builder> fallbacks = new ArrayList<>();
      Set<String> sources = new TreeSet<>();
      for (CopyJudge set : setsOf(order.getVolume())) {
        SetConfig config = set.config();
        Member newest = set.fallback();
        if (newest != null) {
          checkNoneSilent(config);
          CopyJudge.Heard source = set.heard().apply(newest.daemon());
          sources.add(describe(newest.daemon(), source));
          FallBack.Builder fallback = FallBack.newBuilder().setSet(config.set());
          fallback.setStamp(source.stamp());
          fallback.setExpectedEpoch(config.epoch()).setDaemon(Convert.message(newest.daemon()));
          fallbacks.add(LogOperation.newBuilder().setFallBack(fallback));
        }
      }
      if (fallbacks.isEmpty()) {
        throw new Outcome(
            ErrorCode.NOT_FOUND,
            "no replica set of volume '" + order.getVolume() + "' has only old copies left");
      }
      Reply done = Reply.newBuilder().setMessage(String.join("\n", sources)).build();
      context.logAll(
          order.getDryRun() ? List.of() : fallbacks,
          reply -> then.accept(Replies.isOk(reply) ? done : reply));
    } catch (Outcome e) {
      then.accept(Replies.failure(e.code(), e.getMessage()));
    }
  }

  private void checkNoneSilent(SetConfig config) throws Outcome {
    Map<UUID, PlacementRules.Place> places = daemons.places(context.nowNs());
    for (Member member : config.members()) {
      PlacementRules.Place place = places.get(member.daemon());
      if (place != null
          && !place.heard()
          && oldCopies.waiting(member.daemon()) == null
          && !PlacementRules.isGone(member, places)) {
        throw new Outcome(
            ErrorCode.CONFLICT,
            "%s may have newer bytes: start it, or give it up with lockstep storage remove %s --gone"
                .formatted(place.name(), place.name()));
      }
    }
  }

  /** Describes the source of a fallback, or refuses it. */
  private String describe(UUID daemon, CopyJudge.Heard heard) throws Outcome {
    String name = daemons.get(daemon).name();
    if (heard.old() && heard.damaged()) {
      throw new Outcome(
          ErrorCode.CONFLICT,
          name + " has a damaged database, not an old copy: see lockstep doctor");
    }
    RegisterDaemon old = oldCopies.waiting(daemon);
    return name
        + (old == null ? ", which is out of step" : ", which runs from " + OldCopies.describe(old))
        + (heard.wasNeverInStep() ? "; its rebuild had not ended, so it may be empty" : "");
  }

  private List<CopyJudge> setsOf(String name) throws Outcome {
    VolumeRecord volume = context.catalogue(catalogue -> catalogue.volume(name));
    List<Long> ids = volume == null ? List.of() : volume.getSetsList();
    List<CopyJudge> sets = context.catalogue(catalogue -> oldCopies.judges(catalogue, ids));
    if (volume == null || sets == null || volume.getState() != VolumeRecord.State.LIVE) {
      throw new Outcome(ErrorCode.NOT_FOUND, "there is no volume named '" + name + "'");
    }
    return sets;
  }
}
