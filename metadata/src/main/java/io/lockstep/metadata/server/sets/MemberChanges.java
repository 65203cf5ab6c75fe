package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.metadata.sets.PlacementRules.Step;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ReplicaLeft;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the steps that change the members of sets. A daemon that joins a set first deletes
 * what it has of it, then gets an empty replica, then becomes a member. A daemon that has left
 * deletes its replica. Confined to the master agent.
 */
final class MemberChanges {
  private static final Logger LOG = LoggerFactory.getLogger(MemberChanges.class);

  /** Between two requests about one set. */
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);

  private final MasterContext ports;
  private final Daemons daemons;
  private final ReplicaSets board;

  /** By set, the daemon that is being made a member. */
  private final Map<Long, UUID> joining = new HashMap<>();

  /** Sets of which a replica is being made or deleted, but not for a join. */
  private final Set<Long> tidying = new HashSet<>();

  /** Sets whose members were just asked for a scrub. */
  private final Set<Long> scrubbing = new HashSet<>();

  /** By set, the daemons that were asked for a replica and may not have become members. */
  private final Map<Long, Set<UUID>> invited = new HashMap<>();

  MemberChanges(MasterContext ports, Daemons daemons, ReplicaSets board) {
    this.ports = ports;
    this.daemons = daemons;
    this.board = board;
  }

  Map<Long, UUID> joining() {
    return joining;
  }

  /** Does nothing while the set is busy: the next tick decides again. */
  void take(LoggedSet set, Step step) {
    SetConfig config = set.config();
    if (joining.containsKey(config.set())) {
      return;
    }
    switch (step) {
      case Step.Join join when !tidying.contains(config.set()) -> join(set, join.place());
      case Step.Leave leave -> {
        List<Member> rest = new ArrayList<>(config.members());
        rest.removeAll(leave.members());
        List<Integer> ids = leave.members().stream().map(Member::id).toList();
        board.changeMembers(config.set(), config.epoch(), rest, "members " + ids + " leave");
      }
      case Step.Scrub _ when scrubbing.add(config.set()) -> scrub(config);
      case Step.Keep _, Step.Join _, Step.Scrub _ -> {}
    }
  }

  /**
   * Asks all members in step, because the choice of those that stay may change during a long scrub.
   * Heartbeats bring the result.
   */
  private void scrub(SetConfig config) {
    Request request =
        Request.newBuilder()
            .setScrubReplicas(ScrubReplicas.newBuilder().setSet(config.set()).setProve(true))
            .build();
    for (Member member : config.readers()) {
      if (isHeard(member.daemon())) {
        ports.ask(member.daemon(), request, ports.times().memberCallNs(), _ -> {});
      }
    }
    ports.after(PAUSE_NS, () -> scrubbing.remove(config.set()));
  }

  private void join(LoggedSet set, Place place) {
    long id = set.config().set();
    joining.put(id, place.daemon());
    invited.computeIfAbsent(id, _ -> new HashSet<>()).add(place.daemon());
    Consumer<Boolean> finish =
        made -> {
          if (made) {
            add(set, place);
          }
          ports.after(PAUSE_NS, () -> joining.remove(id));
        };
    // What the daemon still has of this set may be old: no pending mark says what it misses.
    delete(
        set,
        place.daemon(),
        gone -> {
          if (gone) {
            ensure(set, place.daemon(), finish);
          } else {
            finish.accept(false);
          }
        });
  }

  /** P9: the new member is WO until it has compared every object. */
  private void add(LoggedSet set, Place place) {
    SetConfig config = set.config();
    int id = PlacementOperations.lastMember(set.record()) + 1;
    List<Member> members = new ArrayList<>(config.members());
    members.add(new Member(id, place.daemon(), MemberMode.WO, place.incarnation()));
    board.changeMembers(config.set(), config.epoch(), members, place.name() + " joins");
  }

  /** Makes a replica that a new member lacks, or deletes one that is no member's. */
  void tidy(LoggedSet set) {
    SetConfig config = set.config();
    long id = config.set();
    // The record of a closed set may be from a backup: who had left then may be a member now.
    if (!config.open() || joining.containsKey(id) || tidying.contains(id)) {
      return;
    }
    for (Member member : config.members()) {
      uninvite(id, member.daemon());
      // A master that stopped in the middle of a join may leave a member without a replica.
      if (member.mode() == MemberMode.WO
          && isHeard(member.daemon())
          && !daemons.get(member.daemon()).hasReplica(id)) {
        tidying.add(id);
        ensure(set, member.daemon(), _ -> ports.after(PAUSE_NS, () -> tidying.remove(id)));
        return;
      }
    }
    Stream.concat(
            set.record().getLeftList().stream().map(Convert::uuid),
            invited.getOrDefault(id, Set.of()).stream())
        .filter(this::isHeard)
        .findFirst()
        .ifPresent(daemon -> deleteFormer(set, daemon));
  }

  private void deleteFormer(LoggedSet set, UUID daemon) {
    long id = set.config().set();
    tidying.add(id);
    delete(
        set,
        daemon,
        gone -> {
          if (gone) {
            uninvite(id, daemon);
            ReplicaLeft.Builder left =
                ReplicaLeft.newBuilder().setSet(id).setDaemon(Convert.message(daemon));
            ports.log(LogOperation.newBuilder().setReplicaLeft(left), _ -> {});
          }
          ports.after(PAUSE_NS, () -> tidying.remove(id));
        });
  }

  private void uninvite(long set, UUID daemon) {
    Set<UUID> ofSet = invited.get(set);
    if (ofSet != null && ofSet.remove(daemon) && ofSet.isEmpty()) {
      invited.remove(set);
    }
  }

  private boolean isHeard(UUID daemon) {
    return daemons.isAlive(daemon, ports.nowNs());
  }

  /** The daemon refuses if it knows a newer epoch, at which it may be a member. */
  private void delete(LoggedSet set, UUID daemon, Consumer<Boolean> then) {
    DeleteReplica.Builder delete =
        DeleteReplica.newBuilder()
            .setSet(set.config().set())
            .setEpoch(set.config().epoch())
            .setKeepBelowEpoch(set.record().getRestoredEpoch());
    ask(set, daemon, Request.newBuilder().setDeleteReplica(delete).build(), then);
  }

  private void ensure(LoggedSet set, UUID daemon, Consumer<Boolean> then) {
    EnsureReplica.Builder ensure =
        EnsureReplica.newBuilder()
            .setSet(set.config().set())
            .setVolume(set.record().getVolume())
            .setConfig(Convert.message(set.config(), daemons.addresses()));
    ask(set, daemon, Request.newBuilder().setEnsureReplica(ensure).build(), then);
  }

  private void ask(LoggedSet set, UUID id, Request request, Consumer<Boolean> then) {
    ports.ask(
        id,
        request,
        ports.times().memberCallNs(),
        reply -> {
          ErrorCode code = Replies.code(reply);
          boolean done =
              code.isOk() || (request.hasDeleteReplica() && code == ErrorCode.NO_REPLICA);
          Daemon daemon = daemons.get(id);
          if (!done && daemon != null) {
            if (joining.containsKey(set.config().set())) {
              daemon.onFailed(ports.nowNs());
            }
            LOG.info(
                "set {}: {} does not {} its replica yet: {} {}",
                set.config().set(),
                daemon.name(),
                request.hasDeleteReplica() ? "delete" : "make",
                code,
                reply.getMessage());
          }
          then.accept(done);
        });
  }
}
