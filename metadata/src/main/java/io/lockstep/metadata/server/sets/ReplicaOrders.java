package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Member;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Fallbacks;
import io.lockstep.metadata.catalogue.OldCopyRules;
import io.lockstep.metadata.catalogue.PlacementRules;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AcceptOldCopies;
import io.lockstep.wire.message.FallBack;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RebuildReplicas;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * Serves the two commands by which an operator says which replica is right (P30). Confined to the
 * master agent.
 */
public record ReplicaOrders(MasterContext context, Daemons daemons, OldCopies oldCopies) {
  /** Has the replicas of one daemon healed in full, unless one of them may be a last copy. */
  public void rebuild(RebuildReplicas order, Consumer<Reply> then) {
    try {
      List<LogOperation.Builder> changes = new ArrayList<>();
      for (LoggedSet set : setsOf(order.getVolume())) {
        Member member = set.config().memberOn(Convert.uuid(order.getDaemon()));
        if (member != null) {
          checkSource(set.config(), member);
          changes.add(
              LogOperation.newBuilder()
                  .setChangeSet(
                      OldCopyRules.renumber(
                          set.record(), member, "an operator rebuilds member " + member.id())));
        }
      }
      if (changes.isEmpty()) {
        throw new Outcome(
            ErrorCode.NOT_FOUND, "this disk has no replica of volume '" + order.getVolume() + "'");
      }
      logAll(changes.iterator(), Replies.OK, then);
    } catch (Outcome e) {
      then.accept(Replies.failure(e.code(), e.getMessage()));
    }
  }

  private void checkSource(SetConfig config, Member member) throws Outcome {
    boolean found =
        config.readers().stream()
            .filter(other -> !other.equals(member))
            .map(other -> oldCopies.current(other.daemon(), config.set()))
            .anyMatch(row -> row != null && !row.getCounting() && row.getMissingObjects() == 0);
    if (!found || !config.open()) {
      throw new Outcome(
          ErrorCode.NOT_ENOUGH_REPLICAS,
          "set %d has no other whole replica in step to copy from: see lockstep heal status"
              .formatted(config.set()));
    }
  }

  /** Lets each set whose members in step are old copies or lost go on from its newest replica. */
  public void accept(AcceptOldCopies order, Consumer<Reply> then) {
    try {
      List<LogOperation.Builder> fallbacks = new ArrayList<>();
      Set<String> sources = new TreeSet<>();
      for (LoggedSet set : setsOf(order.getVolume())) {
        SetConfig config = set.config();
        if ((hasOnlyOldCopies(config) || hasOnlyOutOfStep(config))
            && !Fallbacks.isAccepted(set.record())) {
          checkNoneSilent(config);
          Member newest =
              Collections.max(
                  config.members(),
                  Comparator.comparingLong(member -> inStepStamp(config, member)));
          checkUndamaged(newest.daemon());
          sources.add(describe(newest.daemon(), config.set()));
          fallbacks.add(
              LogOperation.newBuilder()
                  .setFallBack(
                      FallBack.newBuilder()
                          .setSet(config.set())
                          .setExpectedEpoch(config.epoch())
                          .setDaemon(Convert.message(newest.daemon()))));
        }
      }
      if (fallbacks.isEmpty()) {
        throw new Outcome(
            ErrorCode.NOT_FOUND,
            "no replica set of volume '" + order.getVolume() + "' has only old copies left");
      }
      Reply done = Reply.newBuilder().setMessage(String.join("\n", sources)).build();
      if (order.getDryRun()) {
        then.accept(done);
      } else {
        logAll(fallbacks.iterator(), done, then);
      }
    } catch (Outcome e) {
      then.accept(Replies.failure(e.code(), e.getMessage()));
    }
  }

  private void checkUndamaged(UUID daemon) throws Outcome {
    RegisterDaemon old = oldCopies.waiting(daemon);
    if (old != null && !old.getDamage().isEmpty()) {
      throw new Outcome(
          ErrorCode.CONFLICT,
          daemons.get(daemon).name()
              + " has a damaged database, not an old copy: see lockstep doctor");
    }
  }

  private boolean hasOnlyOldCopies(SetConfig config) {
    return config.readers().stream().anyMatch(member -> oldCopies.waiting(member.daemon()) != null)
        && config.readers().stream().noneMatch(member -> oldCopies.isSource(config, member));
  }

  private boolean hasOnlyOutOfStep(SetConfig config) {
    long nowNs = context.nowNs();
    return config.epoch() != 0
        && config.readers().stream().noneMatch(member -> daemons.isAlive(member.daemon(), nowNs))
        && config.members().stream()
            .anyMatch(member -> oldCopies.current(member.daemon(), config.set()) != null);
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

  /** Last come a replica that was never complete, a daemon without one, and a silent daemon. */
  private long inStepStamp(SetConfig config, Member member) {
    return replica(member.daemon(), config.set())
        .map(row -> OldCopies.wasNeverInStep(row) ? -1 : row.getInStepStamp())
        .orElse(oldCopies.waiting(member.daemon()) == null ? Long.MIN_VALUE : -2);
  }

  private Optional<ReplicaRow> replica(UUID daemon, long set) {
    RegisterDaemon old = oldCopies.waiting(daemon);
    if (old == null) {
      return Optional.ofNullable(oldCopies.current(daemon, set));
    }
    return old.getReplicasList().stream()
        .filter(row -> row.getSet() == set && row.getState().equals("LIVE"))
        .findAny();
  }

  private String describe(UUID daemon, long set) {
    RegisterDaemon old = oldCopies.waiting(daemon);
    boolean unbuilt = replica(daemon, set).filter(OldCopies::wasNeverInStep).isPresent();
    return daemons.get(daemon).name()
        + (old == null ? ", which is out of step" : ", which runs from " + OldCopies.describe(old))
        + (unbuilt ? "; its rebuild had not ended, so it may be empty" : "");
  }

  private List<LoggedSet> setsOf(String name) throws Outcome {
    if (context.level() < FeatureLevel.FOURTH) {
      throw new Outcome(
          ErrorCode.NOT_SUPPORTED, "this needs feature level 4: run lockstep cluster upgrade");
    }
    VolumeRecord volume = context.catalogue(catalogue -> catalogue.volume(name));
    Map<Long, LoggedSet> all = context.catalogue(LoggedSet::all);
    if (volume == null || all == null || volume.getState() != VolumeRecord.State.LIVE) {
      throw new Outcome(ErrorCode.NOT_FOUND, "there is no volume named '" + name + "'");
    }
    return volume.getSetsList().stream().map(all::get).filter(Objects::nonNull).toList();
  }

  /** Stops at the first refusal. Both commands can be repeated. */
  private void logAll(Iterator<LogOperation.Builder> operations, Reply done, Consumer<Reply> then) {
    if (!operations.hasNext()) {
      then.accept(done);
      return;
    }
    context.log(
        operations.next(),
        reply -> {
          if (Replies.isOk(reply)) {
            logAll(operations, done, then);
          } else {
            then.accept(reply);
          }
        });
  }
}
