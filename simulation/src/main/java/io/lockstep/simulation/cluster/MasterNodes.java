package io.lockstep.simulation.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.world.Chance;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.Walk;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * All masters of a simulated cluster: one, or three that elect a leader. Confined to the thread of
 * the simulation.
 */
public final class MasterNodes {
  private final SimNetwork network;
  private final List<MasterNode> nodes = new ArrayList<>();

  /** The log that has executed most. */
  private ModelLog newest;

  private final Map<MasterNode, ModelLog> lastSeen = new HashMap<>();

  private List<SetConfig> configs = List.of();
  private VolumeRecord volume;
  private long configsIndex;

  MasterNodes(
      int count,
      Function<String, SimHost> hosts,
      SimNetwork network,
      Chance chance,
      Variants variants) {
    this.network = network;
    for (int i = 1; i <= count; i++) {
      SimHost host = hosts.apply(count == 1 ? "master" : "master" + i);
      String address = address(i);
      List<String> others = new ArrayList<>();
      for (int other = 1; other <= count; other++) {
        if (other != i) {
          others.add(address(other));
        }
      }
      nodes.add(
          new MasterNode(
              host,
              network,
              chance.stream(host.name()),
              variants,
              address,
              new Way(host, List.copyOf(others))));
    }
  }

  private static String address(int number) {
    return "master:" + number;
  }

  public List<MasterNode> nodes() {
    return nodes;
  }

  /** Where clients and daemons find the masters. */
  List<String> addresses() {
    return nodes.stream().map(MasterNode::address).toList();
  }

  /** The master that leads for sure, or null. */
  public MasterNode leader() {
    return nodes.stream().filter(MasterNode::isLeading).findFirst().orElse(null);
  }

  /** The address of the leader. Fails if there is none. */
  public String leaderAddress() {
    return leader().address();
  }

  public boolean isLeading() {
    return leader() != null;
  }

  /** Identifies the lead of one master; 0 if nobody leads. */
  public long reign() {
    MasterNode leader = leader();
    return leader == null ? 0 : 1 + leader.log().raft().term() + leader.host().life();
  }

  /** The configuration of the volume's first set as the log has it, or null. */
  public SetConfig config() {
    return configs().stream().findFirst().orElse(null);
  }

  /** The same of this set. */
  public SetConfig config(long set) {
    return configs().stream().filter(config -> config.set() == set).findFirst().orElse(null);
  }

  /** The same of all sets, oldest first. */
  public List<SetConfig> configs() {
    for (MasterNode node : nodes) {
      // A run that has ended since the last call may have executed more than any present one.
      maybeFollow(lastSeen.put(node, node.log()));
      maybeFollow(node.log());
    }
    if (newest != null && newest.appliedIndex() != configsIndex) {
      configsIndex = newest.appliedIndex();
      try (KvStore.Snapshot state = newest.store().snapshot()) {
        configs = new Catalogue(state).sets().stream().map(Catalogue::config).toList();
        Catalogue catalogue = new Catalogue(state);
        volume =
            Optional.ofNullable(catalogue.volume("volume"))
                .or(() ->
                    Deletions.waiting(catalogue.volumes()).stream()
                        .filter(each -> each.getName().equals("volume"))
                        .findFirst())
                .orElse(null);
      }
    }
    return configs;
  }

  private void maybeFollow(@Nullable ModelLog log) {
    if (log != null && (newest == null || log.appliedIndex() >= newest.appliedIndex())) {
      newest = log;
    }
  }

  /** The volume as of {@link #configs}, also while it can be undeleted; or null. */
  public VolumeRecord volume() {
    configs();
    return volume;
  }

  /** Reads the state of the log that has executed most. */
  public <T> T read(Function<KvReader, T> reader) {
    configs();
    try (KvStore.Snapshot state = newest.store().snapshot()) {
      return reader.apply(state);
    }
  }

  public <T> T catalogue(Function<Catalogue, T> reader) {
    return read(state -> reader.apply(new Catalogue(state)));
  }

  /** What the log has under this name in the root of the volume. */
  Optional<Long> inodeInRoot(String name) {
    Walk.Builder walk =
        Walk.newBuilder().setInode(volume().getRoot()).addNames(ByteString.copyFromUtf8(name));
    Reply found =
        read(state -> new Namespace().query(state, Request.newBuilder().setWalk(walk).build()));
    return Replies.isOk(found)
        ? Optional.of(found.getWalk().getFound(0).getInode())
        : Optional.empty();
  }

  /** The last entry that any master has executed. */
  public long appliedIndex() {
    configs();
    return configsIndex;
  }

  /** Restores the only master from a backup that was taken at this entry of its log. */
  public void restore(long index, Restoring restoring) {
    nodes.getFirst().restore(index, restoring);
    newest = null;
    lastSeen.clear();
    configsIndex = 0;
  }

  /** Takes a backup from the leader. Each run of the result restores all masters from it. */
  public Runnable backUp() {
    RaftDisk backup = leader().backUp();
    // The hosts differ by minutes. A restore by a clock behind the last one would need --above.
    SimHost clock = nodes.getFirst().host();
    long takenNs = clock.wallTimeNs();
    return () -> {
      Restoring restoring = new Restoring(takenNs, clock.wallTimeNs());
      // Real masters would join the restored one, and copy its state.
      nodes.forEach(node -> node.restore(backup, restoring));
      newest = null;
      lastSeen.clear();
      configsIndex = 0;
    };
  }

  /** Restores all masters from the directory of this one. */
  public void restoreFrom(MasterNode source) {
    RaftDisk directory = source.image().disk;
    // One clock for all restores: those of the hosts differ by minutes.
    long nowNs = nodes.getFirst().host().wallTimeNs();
    Restoring restoring = new Restoring(nowNs, nowNs);
    nodes.forEach(node -> node.restore(directory, restoring));
  }

  /** The number of states that somebody still reads (I9). */
  public int pinned() {
    int open = 0;
    for (MasterNode node : nodes) {
      open += node.pinned();
    }
    return open;
  }

  /** The leader hands over to another master. */
  public void transfer(MasterNode from, MasterNode to) {
    from.log().raft().transfer(to.address());
  }

  /** Carries messages from one master to the present runs of the others. */
  private final class Way implements ModelRaft.Others {
    private final SimHost from;
    private final List<String> names;

    Way(SimHost from, List<String> names) {
      this.from = from;
      this.names = names;
    }

    @Override
    public List<String> names() {
      return names;
    }

    @Override
    public void send(String to, Consumer<ModelRaft> message) {
      send(to, 1, message);
    }

    @Override
    public void send(String to, int bytes, Consumer<ModelRaft> message) {
      for (MasterNode node : nodes) {
        if (node.address().equals(to)
            && node.host().isUp()
            && node.log() != null
            && network.fits(from, node.host(), bytes)) {
          network.send(from, node.host(), () -> message.accept(node.log().raft()));
        }
      }
    }
  }
}
