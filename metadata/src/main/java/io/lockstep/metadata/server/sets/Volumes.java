package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.VolumeOperations;
import io.lockstep.metadata.server.context.FanOut;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.RemoveVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireVolume;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and deletes volumes. The steps are in the log; between them, daemons create or delete the
 * replicas. A new leader continues with unfinished volumes. Confined to the master agent.
 */
public final class Volumes {
  private static final Logger LOG = LoggerFactory.getLogger(Volumes.class);
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** Creation is tried this long. The command waits a little longer, to learn why it failed. */
  private static final long CREATE_NS = TimeUnit.SECONDS.toNanos(25);

  private static final long DELETE_RETRY_NS = TimeUnit.SECONDS.toNanos(5);
  private static final int ROWS_PER_ENTRY = 1000;
  private static final int SETS_AT_ONCE = 8;

  private final MasterContext ports;
  private final Daemons daemons;
  private final Placement placement;
  private final Set<Long> underWay = new HashSet<>();

  /** The callers that wait for a volume that is being created. */
  private final Map<Long, List<Consumer<Reply>>> making = new HashMap<>();

  private Consumer<VolumeRecord> onRemoving = _ -> {};

  public Volumes(MasterContext ports, Daemons daemons, Placement placement) {
    this.ports = ports;
    this.daemons = daemons;
    this.placement = placement;
  }

  /** Continues with the volumes that a former leader left half done. */
  public void resume(List<VolumeRecord> volumes) {
    for (VolumeRecord volume : volumes) {
      if (volume.getState() == VolumeRecord.State.CREATING) {
        make(volume, ports.nowNs() + CREATE_NS, _ -> {});
      } else if (volume.getState() == VolumeRecord.State.DELETING) {
        remove(volume);
      }
    }
  }

  // ---- create

  public void create(CreateVolume request, long timeoutNs, Consumer<Reply> then) {
    int replicas = request.getReplicas();
    int minReplicas = VolumeOperations.minReplicas(replicas, request.getMinReplicas());
    String bad = VolumeOperations.badName(request.getName());
    if (bad == null) {
      bad = VolumeOperations.badReplicas(replicas);
    }
    if (bad == null) {
      bad = VolumeOperations.badMinReplicas(replicas, minReplicas);
    }
    if (bad != null) {
      then.accept(Replies.failure(ErrorCode.INVALID_ARGUMENT, bad));
      return;
    }
    long requestId = request.getRequestId();
    VolumeRecord there = ports.catalogue(catalogue -> catalogue.volume(request.getName()));
    if (there != null && !VolumeOperations.isMadeFor(there, requestId)) {
      then.accept(
          Replies.failure(
              ErrorCode.EXISTS, "there is a volume named '" + request.getName() + "' already"));
      return;
    }
    // A client repeats a request with the same id, so the timeout of the first one is no limit.
    boolean limited = requestId == 0 && timeoutNs > 0;
    long deadlineNs = ports.nowNs() + (limited ? Math.min(timeoutNs, CREATE_NS) : CREATE_NS);
    if (there != null) {
      make(there, deadlineNs, then);
      return;
    }
    String objection = daemons.foreign().objection();
    List<VolumeRecord> all = objection == null ? null : ports.catalogue(Catalogue::volumes);
    if (all != null && all.isEmpty()) {
      then.accept(Replies.failure(ErrorCode.WRONG_CLUSTER, objection));
      return;
    }
    String diskClass = request.getOptions().getDiskClass();
    Reply checked = placement.checkClass(diskClass, replicas);
    if (!Replies.isOk(checked)) {
      then.accept(checked);
      return;
    }
    List<MemberMessage> chosen = choose(replicas, daemons.inClass(diskClass));
    if (chosen.size() < replicas) {
      then.accept(
          Replies.failure(
              ErrorCode.NOT_ENOUGH_REPLICAS,
              String.format(
                  "volume '%s' with %d replicas needs %d storage daemons on different machines, %d are"
                      + " running; start the others, let another machine join (lockstep cluster token), or choose fewer --replicas",
                  request.getName(), replicas, replicas, chosen.size())));
      return;
    }
    add(request, chosen, deadlineNs, then);
  }

  private void add(
      CreateVolume request, List<MemberMessage> chosen, long deadlineNs, Consumer<Reply> then) {
    int replicas = request.getReplicas();
    AddVolume.Builder add =
        AddVolume.newBuilder()
            .setName(request.getName())
            .setReplicas(replicas)
            .setMinReplicas(VolumeOperations.minReplicas(replicas, request.getMinReplicas()))
            .setRequestId(request.getRequestId());
    if (request.hasOptions()) {
      add.setOptions(request.getOptions());
    }
    if (request.hasRoot()) {
      add.setRoot(request.getRoot());
    }
    add.addAllMembers(chosen);
    ports.log(
        LogOperation.newBuilder().setAddVolume(add),
        reply -> {
          if (!Replies.isOk(reply)) {
            then.accept(reply);
            return;
          }
          long id = reply.getVolume().getVolume().getVolume();
          make(ports.catalogue(catalogue -> catalogue.volume(id)), deadlineNs, then);
        });
  }

  /** The members of a new set among the allowed daemons; fewer if too few machines are heard. */
  List<MemberMessage> choose(int replicas, Predicate<UUID> allowed) {
    List<MemberMessage> members = new ArrayList<>();
    for (PlacementRules.Place place : placement.choose(replicas, allowed)) {
      members.add(
          MemberMessage.newBuilder()
              .setId(members.size() + 1)
              .setDaemon(Convert.message(place.daemon()))
              .setMode(MemberMode.RW.number())
              .setIncarnation(place.incarnation())
              .build());
    }
    return members;
  }

  /**
   * Ensures the replicas of a volume that is being created, then publishes it. Requests that arrive
   * meanwhile get the same answer.
   */
  private void make(VolumeRecord volume, long deadlineNs, Consumer<Reply> then) {
    if (volume.getState() == VolumeRecord.State.LIVE) {
      then.accept(made(volume));
      return;
    }
    long id = volume.getVolume();
    List<Consumer<Reply>> waiting = making.get(id);
    if (waiting != null) {
      waiting.add(then);
      return;
    }
    List<Consumer<Reply>> all = new ArrayList<>(List.of(then));
    making.put(id, all);
    Consumer<Reply> answer =
        reply -> {
          making.remove(id);
          all.forEach(each -> each.accept(reply));
        };
    ensureAll(volume, () -> deadlineNs, ensured -> onEnsured(volume, ensured, answer));
  }

  /** Has the daemons make the replicas of a clone. The answer is OK when all exist. */
  public void ensureReplicas(VolumeRecord volume, Consumer<Reply> then) {
    ensureAll(volume, () -> ports.nowNs() + CREATE_NS, then);
  }

  private Reply made(VolumeRecord volume) {
    return ports.catalogue(catalogue -> VolumeOperations.reply(catalogue, volume));
  }

  /**
   * @param deadlineNs asked for each replica
   */
  private void ensureAll(VolumeRecord volume, LongSupplier deadlineNs, Consumer<Reply> then) {
    BiConsumer<SetConfig, Consumer<Reply>> ensureSet =
        (set, ensured) ->
            FanOut.run(
                set.members(),
                Limits.MEMBERS_MAX,
                (member, done) -> ensureIfWanted(volume, set, member, deadlineNs.getAsLong(), done),
                ensured);
    FanOut.run(configs(volume), SETS_AT_ONCE, ensureSet, then);
  }

  Request ensureRequest(long volume, SetConfig set) {
    return Request.newBuilder()
        .setEnsureReplica(
            EnsureReplica.newBuilder()
                .setSet(set.set())
                .setVolume(volume)
                .setConfig(Convert.message(set, daemons.addresses())))
        .build();
  }

  private void ensure(
      VolumeRecord volume, SetConfig set, Member member, long deadlineNs, Consumer<Reply> then) {
    Request request = ensureRequest(volume.getVolume(), set);
    ports.ask(
        member.daemon(),
        request,
        ports.times().memberCallNs(),
        reply -> {
          ErrorCode code = Replies.code(reply);
          boolean again = code.advice() == ErrorCode.Advice.RETRY && ports.nowNs() - deadlineNs < 0;
          if (again) {
            ports.after(RETRY_NS, () -> ensureIfWanted(volume, set, member, deadlineNs, then));
          } else if (code.isOk()) {
            then.accept(reply);
          } else {
            then.accept(
                Replies.failure(
                    ErrorCode.NOT_ENOUGH_REPLICAS,
                    String.format(
                        "daemon %s at %s cannot make a replica: %s %s",
                        name(member.daemon()),
                        ports.address(member.daemon()),
                        code,
                        reply.getMessage())));
          }
        });
  }

  /** A replica that is made after its volume was deleted would stay for ever. */
  private void ensureIfWanted(
      VolumeRecord volume, SetConfig set, Member member, long deadlineNs, Consumer<Reply> then) {
    VolumeRecord now = ports.catalogue(catalogue -> catalogue.volume(volume.getVolume()));
    if (now == null || now.getState() == VolumeRecord.State.DELETING) {
      then.accept(
          Replies.failure(ErrorCode.NOT_FOUND, "volume '" + volume.getName() + "' was deleted"));
    } else {
      ensure(volume, set, member, deadlineNs, then);
    }
  }

  private String name(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon == null || daemon.name().isEmpty() ? id.toString() : daemon.name();
  }

  private void onEnsured(VolumeRecord volume, Reply ensured, Consumer<Reply> then) {
    if (Replies.isOk(ensured)) {
      ports.log(
          LogOperation.newBuilder()
              .setPublishVolume(PublishVolume.newBuilder().setVolume(volume.getVolume())),
          then);
      return;
    }
    VolumeRecord now = ports.catalogue(catalogue -> catalogue.volume(volume.getVolume()));
    if (now != null && now.getState() == VolumeRecord.State.LIVE) {
      // The volume was published after all, and may be in use.
      then.accept(made(now));
      return;
    }
    LOG.warn("volume '{}' is not made: {}", volume.getName(), ensured.getMessage());
    retire(order(volume).setForce(true), _ -> then.accept(ensured));
  }

  // ---- delete

  void delete(DeleteVolume request, Consumer<Reply> then) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(request.getName()));
    boolean gone = volume == null || volume.getVolume() != request.getVolume();
    if (gone && request.getVolume() != 0) {
      // It was deleted by an earlier try.
      then.accept(Reply.getDefaultInstance());
    } else if (volume == null) {
      then.accept(
          Replies.failure(
              ErrorCode.NOT_FOUND, "there is no volume named '" + request.getName() + "'"));
    } else {
      retire(order(volume).setForce(request.getForce()).setWaits(!request.getNow()), then);
    }
  }

  static RetireVolume.Builder order(VolumeRecord volume) {
    return RetireVolume.newBuilder().setVolume(volume.getVolume());
  }

  /** Logs the deletion. The volume can no longer be opened; the rest follows in the background. */
  void retire(RetireVolume.Builder order, Consumer<Reply> then) {
    ports.log(
        LogOperation.newBuilder().setRetireVolume(order),
        reply -> {
          // It may have grown since it was read.
          VolumeRecord retired = ports.catalogue(catalogue -> catalogue.volume(order.getVolume()));
          if (Replies.isOk(reply)
              && retired != null
              && retired.getState() == VolumeRecord.State.DELETING) {
            remove(retired);
          }
          then.accept(reply);
        });
  }

  void beforeRemoval(Consumer<VolumeRecord> listener) {
    onRemoving = listener;
  }

  /** Deletes the replicas and rows of a volume that is DELETING, unless that is under way. */
  public void remove(VolumeRecord volume) {
    if (underWay.add(volume.getVolume())) {
      onRemoving.accept(volume);
      List<SetConfig> sets = configs(volume);
      volume.getUnpublishedList().forEach(set -> sets.add(Catalogue.config(set)));
      deleteReplicas(sets, () -> removeInodes(volume));
    }
  }

  /** Each daemon deletes one replica after another, so one that is away holds up no other. */
  void deleteReplicas(List<SetConfig> sets, Runnable then) {
    Map<UUID, List<Long>> byDaemon = new LinkedHashMap<>();
    for (SetConfig set : sets) {
      for (UUID holder : holders(set)) {
        byDaemon.computeIfAbsent(holder, _ -> new ArrayList<>()).add(set.set());
      }
    }
    BiConsumer<UUID, Consumer<Reply>> empty =
        (daemon, emptied) ->
            FanOut.run(
                byDaemon.get(daemon),
                1,
                (set, done) -> deleteReplica(set, daemon, () -> done.accept(Replies.OK)),
                emptied);
    FanOut.run(byDaemon.keySet(), byDaemon.size(), empty, _ -> then.run());
  }

  /** The members, and former members that are heard and have yet to delete their replica. */
  private List<UUID> holders(SetConfig set) {
    SetRecord record = ports.catalogue(catalogue -> catalogue.set(set.set()));
    Stream<UUID> left =
        Stream.ofNullable(record)
            .flatMap(each -> each.getLeftList().stream())
            .map(Convert::uuid)
            .filter(daemon -> daemons.isAlive(daemon, ports.nowNs()));
    return Stream.concat(set.members().stream().map(Member::daemon), left).toList();
  }

  /** Deletes a replica. Retries until the daemon confirms it, even after a long absence. */
  private void deleteReplica(long set, UUID daemon, Runnable then) {
    ports.ask(
        daemon,
        Request.newBuilder().setDeleteReplica(DeleteReplica.newBuilder().setSet(set)).build(),
        ports.times().memberCallNs(),
        reply -> {
          ErrorCode code = Replies.code(reply);
          boolean forgotten = daemons.get(daemon) == null;
          if (code.isOk() || code == ErrorCode.NO_REPLICA || forgotten) {
            then.run();
          } else {
            ports.after(DELETE_RETRY_NS, () -> deleteReplica(set, daemon, then));
          }
        });
  }

  private void removeInodes(VolumeRecord volume) {
    ports.log(
        LogOperation.newBuilder()
            .setRemoveVolume(
                RemoveVolume.newBuilder().setVolume(volume.getVolume()).setRowsMax(ROWS_PER_ENTRY)),
        reply -> {
          if (Replies.isOk(reply)) {
            underWay.remove(volume.getVolume());
          } else {
            long pauseNs = Replies.code(reply) == ErrorCode.BUSY ? 0 : RETRY_NS;
            ports.after(pauseNs, () -> removeInodes(volume));
          }
        });
  }

  private List<SetConfig> configs(VolumeRecord volume) {
    List<SetConfig> configs = new ArrayList<>();
    for (long id : volume.getSetsList()) {
      SetRecord record = ports.catalogue(catalogue -> catalogue.set(id));
      if (record != null) {
        configs.add(Catalogue.config(record));
      }
    }
    return configs;
  }
}
