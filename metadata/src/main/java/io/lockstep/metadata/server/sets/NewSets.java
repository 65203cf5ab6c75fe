package io.lockstep.metadata.server.sets;

import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddSet;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds replica sets to volumes, one at a time for each (P22):
 *
 * <pre>
 * log AddSet -> the daemons make empty replicas -> log PublishSet
 *                                  one fails -> they delete them -> log DropSet
 * </pre>
 *
 * <p>Only the leader that has added a set publishes it. A set that it leaves behind is deleted
 * after the next AddSet of its volume, from which on the log refuses to publish it.
 *
 * <p>Confined to the master agent.
 */
final class NewSets {
  private static final Logger LOG = LoggerFactory.getLogger(NewSets.class);

  /** A daemon that could not make a replica is left out for so long. */
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(10);

  /** A new replica takes several syncs of a disk that may be busy. */
  private static final int ENSURE_CALLS = 4;

  private final MasterContext ports;
  private final Volumes volumes;
  private final Set<Long> growing = new HashSet<>();
  private final Set<Long> dropping = new HashSet<>();
  private final Set<UUID> paused = new HashSet<>();

  NewSets(MasterContext ports, Volumes volumes) {
    this.ports = ports;
    this.volumes = volumes;
  }

  /**
   * @param wanted the daemons among which the volume wants one more set
   */
  void tick(VolumeRecord volume, Set<UUID> wanted) {
    long id = volume.getVolume();

    for (SetConfigMessage set : volume.getUnpublishedList()) {
      if (!set.getOpen()) {
        drop(id, Catalogue.config(set));
      }
    }
    if (wanted.isEmpty()) {
      return;
    }
    Predicate<UUID> allowed = daemon -> wanted.contains(daemon) && !paused.contains(daemon);
    List<MemberMessage> chosen = volumes.choose(volume.getReplicas(), allowed);
    if (chosen.size() == volume.getReplicas() && growing.add(id)) {
      AddSet.Builder add = AddSet.newBuilder().setVolume(id).addAllMembers(chosen);
      ports.log(LogOperation.newBuilder().setAddSet(add), reply -> onAdded(id, reply));
    }
  }

  private void onAdded(long volume, Reply reply) {
    if (!Replies.isOk(reply)) {
      growing.remove(volume);
      return;
    }
    SetConfig set = Catalogue.config(reply.getSetConfigs().getSets(0));
    Request ensure = volumes.ensureRequest(volume, set);
    ports.askAll(
        set.members(),
        _ -> ensure,
        ENSURE_CALLS * ports.times().memberCallNs(),
        replies -> onEnsured(volume, set, replies));
  }

  private void onEnsured(long volume, SetConfig set, Map<Integer, Reply> replies) {
    if (replies.values().stream().allMatch(Replies::isOk)) {
      LOG.info("volume {} gets set {}", volume, set.set());
      ports.log(
          LogOperation.newBuilder().setPublishSet(name(volume, set)), _ -> growing.remove(volume));
      return;
    }
    for (Member member : set.members()) {
      Reply reply = replies.get(member.id());
      if (!Replies.isOk(reply) && paused.add(member.daemon())) {
        LOG.warn(
            "volume {} does not get set {}: the daemon at {} makes no replica: {} {}",
            volume,
            set.set(),
            ports.address(member.daemon()),
            Replies.code(reply),
            reply.getMessage());
        ports.after(PAUSE_NS, () -> paused.remove(member.daemon()));
      }
    }
    growing.remove(volume);
    drop(volume, set);
  }

  private void drop(long volume, SetConfig set) {
    if (dropping.add(set.set())) {
      LogOperation.Builder drop = LogOperation.newBuilder().setDropSet(name(volume, set));
      volumes.deleteReplicas(List.of(set), () -> ports.log(drop, _ -> dropping.remove(set.set())));
    }
  }

  private static VolumeSet name(long volume, SetConfig set) {
    return VolumeSet.newBuilder().setVolume(volume).setSet(set.set()).build();
  }
}
