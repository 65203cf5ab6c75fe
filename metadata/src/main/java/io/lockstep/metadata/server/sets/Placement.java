package io.lockstep.metadata.server.sets;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.metadata.catalogue.PlacementRules;
import io.lockstep.metadata.catalogue.PlacementRules.Place;
import io.lockstep.metadata.catalogue.PlacementRules.Retired;
import io.lockstep.metadata.catalogue.PlacementRules.Step;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.ReplicaLeft;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves replicas away from storage daemons that retire. {@link PlacementRules} decide each step.
 * The log only holds the order to retire, so a new leader goes on where the former one stopped. A
 * daemon that joins a set first deletes what it has of it, then gets an empty replica, then becomes
 * a member. Confined to the master agent.
 */
public final class Placement {
  private static final Logger LOG = LoggerFactory.getLogger(Placement.class);

  /** Between two requests about one set. */
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);

  /** So long after its start, a leader has heard every daemon that is alive. */
  private static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(10);

  private final MasterContext ports;
  private final Daemons daemons;
  private final ReplicaSets board;
  private final PlacementRules rules = PlacementRules.PRODUCTION;

  /** Sets about which a daemon is being asked. */
  private final Set<Long> busy = new HashSet<>();

  private long run;
  private long beganNs;

  /** A replica set as the log has it, with its volume. */
  private record Placed(SetRecord record, VolumeRecord volume) {
    SetConfig config() {
      return Catalogue.config(record);
    }
  }

  public Placement(MasterContext ports, Daemons daemons, ReplicaSets board) {
    this.ports = ports;
    this.daemons = daemons;
    this.board = board;
  }

  /** Called when this master begins or stops leading. */
  public void begin() {
    run++;
    busy.clear();
    beganNs = ports.nowNs();
  }

  /** Called about every half second. */
  public void tick() {
    Map<UUID, Place> places = daemons.places(ports.nowNs());
    List<Placed> all = sets();
    for (Placed placed : all) {
      if (!busy.contains(placed.config().set())) {
        advance(placed, places);
      }
    }
    if (ports.nowNs() - beganNs >= SILENCE_NS) {
      places.values().stream()
          .filter(place -> isReplaced(place) && all.stream().noneMatch(set -> has(set, place)))
          .forEach(place -> forget(Convert.message(place.daemon()), reply -> {}));
    }
  }

  private static boolean has(Placed placed, Place place) {
    return placed.config().memberOn(place.daemon()) != null;
  }

  /** Whether the daemon is silent, and was replaced or given up: nobody expects it back. */
  private static boolean isReplaced(Place place) {
    Retired retired = place.retirement();
    return retired != null && !place.heard() && (retired.gone() || retired.successor() != null);
  }

  /** The sets that are in use, as of the newest entry of the log. */
  private List<Placed> sets() {
    List<Placed> found =
        ports.catalogue(
            catalogue ->
                catalogue.sets().stream()
                    .filter(set -> board.config(set.getConfig().getSet()) != null)
                    .map(set -> new Placed(set, catalogue.volume(set.getVolume())))
                    .toList());
    return found == null ? List.of() : found;
  }

  private void advance(Placed placed, Map<UUID, Place> places) {
    SetConfig config = placed.config();
    Step step = rules.next(config, placed.volume().getReplicas(), places, bytes(config));
    if (step instanceof Step.Join join) {
      join(placed, join.place());
    } else if (step instanceof Step.Leave leave) {
      List<Member> rest = new ArrayList<>(config.members());
      rest.removeAll(leave.members());
      board.changeMembers(config.set(), config.epoch(), rest, "the daemons of others retire");
    } else {
      restoreMissing(placed, places);
      deleteLeft(placed, places);
    }
  }

  /** The size of the largest replica in step. */
  private long bytes(SetConfig config) {
    return config.readers().stream().mapToLong(m -> row(config, m).getBytes()).max().orElse(0);
  }

  private ReplicaRow row(SetConfig config, Member member) {
    Daemons.Daemon daemon = daemons.get(member.daemon());
    ReplicaRow row = daemon == null ? null : daemon.replica(config.set());
    return row == null ? ReplicaRow.getDefaultInstance() : row;
  }

  // ---- steps

  private void join(Placed placed, Place place) {
    SetConfig config = placed.config();
    long started = run;
    busy.add(config.set());
    // What the daemon still has of this set may be old: no pending mark says what it misses.
    ask(
        place.daemon(),
        delete(config),
        deleted -> {
          if (started == run && isGone(deleted)) {
            ask(
                place.daemon(),
                ensure(placed),
                ensured -> {
                  if (started == run && Replies.isOk(ensured)) {
                    add(placed, place);
                  }
                  release(config.set(), started, "make a replica", place, ensured);
                });
          } else {
            release(config.set(), started, "delete an old replica", place, deleted);
          }
        });
  }

  /** P9: the new member is WO until it has compared every object. */
  private void add(Placed placed, Place place) {
    SetConfig config = placed.config();
    int id = PlacementOperations.lastMember(placed.record()) + 1;
    List<Member> members = new ArrayList<>(config.members());
    members.add(new Member(id, place.daemon(), MemberMode.WO, place.incarnation()));
    board.changeMembers(config.set(), config.epoch(), members, place.name() + " joins");
  }

  /** A master that stopped in the middle of {@link #join} may leave a member without a replica. */
  private void restoreMissing(Placed placed, Map<UUID, Place> places) {
    SetConfig config = placed.config();
    for (Member member : config.members()) {
      Place place = places.get(member.daemon());
      boolean missing =
          config.open()
              && member.mode() == MemberMode.WO
              && place != null
              && place.heard()
              && !daemons.get(member.daemon()).hasReplica(config.set());
      if (missing && busy.add(config.set())) {
        long started = run;
        ask(
            member.daemon(),
            ensure(placed),
            reply -> release(config.set(), started, "make a replica", place, reply));
      }
    }
  }

  private void deleteLeft(Placed placed, Map<UUID, Place> places) {
    SetConfig config = placed.config();
    for (ByteString left : placed.record().getLeftList()) {
      Place place = places.get(Convert.uuid(left));
      if (place != null && place.heard() && busy.add(config.set())) {
        long started = run;
        ask(
            place.daemon(),
            delete(config),
            reply -> {
              if (started == run && isGone(reply)) {
                ReplicaLeft done =
                    ReplicaLeft.newBuilder().setSet(config.set()).setDaemon(left).build();
                ports.log(LogOperation.newBuilder().setReplicaLeft(done), logged -> {});
              }
              release(config.set(), started, "delete its replica", place, reply);
            });
      }
    }
  }

  private void ask(UUID daemon, Request request, Consumer<Reply> then) {
    ports.ask(daemon, request, ports.times().memberCallNs(), then);
  }

  private static Request delete(SetConfig config) {
    return Request.newBuilder()
        .setDeleteReplica(DeleteReplica.newBuilder().setSet(config.set()).setEpoch(config.epoch()))
        .build();
  }

  private static boolean isGone(Reply deleted) {
    return Replies.isOk(deleted) || Replies.code(deleted) == ErrorCode.NO_REPLICA;
  }

  private Request ensure(Placed placed) {
    return Request.newBuilder()
        .setEnsureReplica(
            EnsureReplica.newBuilder()
                .setSet(placed.config().set())
                .setVolume(placed.record().getVolume())
                .setConfig(Convert.message(placed.config(), daemons.addresses())))
        .build();
  }

  /** The next step about this set comes after a pause, whether this one worked or not. */
  private void release(long set, long started, String what, Place place, Reply reply) {
    if (started != run) {
      return;
    }
    if (!Replies.isOk(reply)) {
      LOG.info(
          "set {}: {} does not {} yet: {} {}",
          set,
          place.name(),
          what,
          Replies.code(reply),
          reply.getMessage());
    }
    ports.after(
        PAUSE_NS,
        () -> {
          if (started == run) {
            busy.remove(set);
          }
        });
  }

  // ---- requests

  /** Logs the order, unless a replica of the daemon has nowhere to go. */
  public void retire(RetireDaemon order, Consumer<Reply> then) {
    Map<UUID, Place> places = daemons.places(ports.nowNs());
    Place place = places.get(Convert.uuid(order.getDaemon()));
    ByteString next = order.getRetirement().getSuccessor();
    Place successor = next.isEmpty() ? null : places.get(Convert.uuid(next));
    if (place == null || (!next.isEmpty() && successor == null)) {
      then.accept(Replies.failure(ErrorCode.NOT_FOUND, "there is no such storage daemon"));
      return;
    }
    if (order.getRetirement().getGone() && place.heard()) {
      then.accept(stillRuns(place.name()));
      return;
    }
    String objection = objection(order, place, successor, places);
    if (objection != null) {
      then.accept(Replies.failure(ErrorCode.CONFLICT, objection));
      return;
    }
    ports.log(LogOperation.newBuilder().setRetireDaemon(order), then);
  }

  private String objection(
      RetireDaemon order, Place place, Place successor, Map<UUID, Place> places) {
    boolean gone = order.getRetirement().getGone();
    if (successor != null && (successor.equals(place) || successor.retirement() != null)) {
      return successor.name() + " cannot take the place of " + place.name();
    }
    UUID next = successor == null ? null : successor.daemon();
    places.put(
        place.daemon(),
        new Place(
            place.daemon(),
            place.name(),
            place.incarnation(),
            place.heard(),
            place.freeBytes(),
            place.machine(),
            place.zone(),
            new Retired(next, gone)));
    for (Placed placed : sets()) {
      SetConfig config = placed.config();
      String volume = "the replica of volume '" + placed.volume().getName() + "' on ";
      if (config.memberOn(place.daemon()) == null) {
        continue;
      }
      if (!place.heard() && config.members().size() == 1) {
        String name = placed.volume().getName();
        return "the only replica of volume '"
            + name
            + "' was on "
            + place.name()
            + ", so its data is lost with that disk; delete the volume (lockstep volume delete "
            + name
            + " --force), then repeat this command";
      }
      if (successor != null && config.memberOn(successor.daemon()) != null) {
        return volume + place.name() + " cannot go to " + successor.name() + ", which has one";
      }
      if (successor != null && successor.freeBytes() <= bytes(config)) {
        return volume + place.name() + " does not fit on " + successor.name();
      }
      Step step = rules.next(config, placed.volume().getReplicas(), places, bytes(config));
      if (config.open() && step instanceof Step.Keep keep && !keep.waitsFor().isEmpty()) {
        return volume + place.name() + " has nowhere to go: " + keep.waitsFor();
      }
    }
    return null;
  }

  /** Forgets a daemon that has no replica. One that runs would only register again. */
  public void forget(ForgetDaemon order, Consumer<Reply> then) {
    Daemons.Daemon daemon = daemons.get(Convert.uuid(order.getDaemon()));
    if (daemon != null && daemons.isAlive(daemon.id(), ports.nowNs())) {
      then.accept(stillRuns(daemon.name()));
    } else {
      forget(order.getDaemon(), then);
    }
  }

  private static Reply stillRuns(String daemon) {
    return Replies.failure(ErrorCode.RESOURCE_BUSY, daemon + " still runs: stop it first");
  }

  private void forget(ByteString daemon, Consumer<Reply> then) {
    ports.log(
        LogOperation.newBuilder().setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(daemon)),
        then);
  }

  /** The members that are to leave, each with the one that is being rebuilt for it. */
  public Reply moves() {
    Map<UUID, Place> places = daemons.places(ports.nowNs());
    ListMovesReply.Builder reply = ListMovesReply.newBuilder();
    for (Placed placed : sets()) {
      SetConfig config = placed.config();
      List<Member> leaving =
          config.members().stream()
              .filter(member -> places.get(member.daemon()) != null)
              .filter(member -> places.get(member.daemon()).retirement() != null)
              .toList();
      for (Member member : leaving) {
        Place place = places.get(member.daemon());
        reply.addMoves(
            move(placed, places).setDaemon(Convert.message(place.daemon())).setName(place.name()));
      }
      if (leaving.isEmpty() && config.members().size() < placed.volume().getReplicas()) {
        reply.addMoves(move(placed, places));
      }
    }
    return Reply.newBuilder().setListMoves(reply).build();
  }

  private MoveRow.Builder move(Placed placed, Map<UUID, Place> places) {
    SetConfig config = placed.config();
    MoveRow.Builder row =
        MoveRow.newBuilder().setSet(config.set()).setVolume(placed.volume().getName());
    Step step = rules.next(config, placed.volume().getReplicas(), places, bytes(config));
    if (step instanceof Step.Keep keep) {
      row.setWaitsFor(keep.waitsFor());
    }
    for (Member member : config.members()) {
      Place place = places.get(member.daemon());
      if (member.mode() != MemberMode.RW && place != null && place.retirement() == null) {
        long objects =
            config.readers().stream().mapToLong(m -> row(config, m).getObjects()).max().orElse(0);
        ReplicaRow replica = row(config, member);
        row.setSuccessor(place.name())
            .setWaitsFor(place.heard() ? row.getWaitsFor() : place.name() + " does not answer")
            .setObjectsTotal(objects)
            .setObjectsDone(Math.min(objects, replica.getHealDone()))
            .setBytesTotal(bytes(config))
            .setBytesDone(
                Math.min(bytes(config), Math.max(replica.getBytes(), replica.getHealBytes())));
      }
    }
    return row;
  }
}
