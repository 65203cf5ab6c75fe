package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

/**
 * Three simulated machines with a master and a disk each, two spare ones, and a client. Commands
 * reach them through an {@link AdminConnection}. The simulator's group of masters is fixed, so its
 * list of members is kept here.
 */
final class SimulatedMachines implements AutoCloseable {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Cluster cluster = new Cluster(1, 3, 5, 1, Variants.production());
  private final MountNode mount = cluster.mounts().get(0);
  private final List<Machine> machines = new ArrayList<>();
  private final ArrayDeque<StorageNode> spares;

  final class Machine {
    final String name;
    final StorageNode disk;
    final MasterNode master;
    boolean reached = true;
    boolean lost;
    boolean votes;

    Machine(StorageNode disk, MasterNode master) {
      this.name = nameOf(disk);
      this.disk = disk;
      this.master = master;
      this.votes = master != null;
    }

    void kill(boolean power) {
      if (disk.host().isUp()) {
        disk.kill(power);
      }
      if (master.host().isUp()) {
        master.host().crash();
      }
    }

    void start() {
      if (!disk.host().isUp()) {
        disk.start();
      }
      if (votes && !master.host().isUp()) {
        master.start();
      }
    }

    void connect(boolean connected) {
      reached = connected;
      cluster.network().mendAll();
      List<SimHost> all = new ArrayList<>(List.of(mount.host()));
      machines.forEach(each -> all.addAll(each.hosts()));
      machines.stream().filter(each -> !each.reached).forEach(each -> each.cutFrom(all));
    }

    private void cutFrom(List<SimHost> all) {
      for (SimHost own : hosts()) {
        for (SimHost other : all) {
          if (!hosts().contains(other)) {
            cluster.network().cut(own.name(), other.name());
            cluster.network().cut(other.name(), own.name());
          }
        }
      }
    }

    private List<SimHost> hosts() {
      return master == null ? List.of(disk.host()) : List.of(disk.host(), master.host());
    }

    boolean hasRunningMaster() {
      return votes && reached && master.host().isUp();
    }
  }

  SimulatedMachines() throws Outcome {
    cluster.storages().forEach(disk -> disk.nameMachine(nameOf(disk)));
    Stream.concat(
            cluster.storages().stream().map(StorageNode::host),
            cluster.masters().nodes().stream().map(MasterNode::host))
        .forEach(host -> host.jumpWall(mount.host().wallTimeNs() - host.wallTimeNs()));
    cluster.start(3);
    List<StorageNode> members = cluster.members(cluster.masters().config());
    members.forEach(
        disk -> machines.add(new Machine(disk, cluster.masters().nodes().get(machines.size()))));
    spares = new ArrayDeque<>(cluster.storages());
    spares.removeAll(members);
    spares.forEach(spare -> spare.stop(false));
    pass(5);
    for (StorageNode spare : spares) {
      order(
          Request.newBuilder()
              .setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(Convert.message(spare.id()))));
    }
  }

  private static String nameOf(StorageNode disk) {
    return disk.host().name().replace("storage", "machine");
  }

  List<Machine> all() {
    return machines;
  }

  void pass(long seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }

  void join() {
    assertThat(spares).as("spare machines").isNotEmpty();
    Machine joined = new Machine(spares.remove(), null);
    machines.add(joined);
    joined.start();
  }

  /** The two other masters of the simulator then only lend their votes. */
  void restoreMetadata(Machine from) {
    cluster.masters().restoreFrom(from.master);
    machines.forEach(each -> each.votes = each == from);
    cluster.network().mendAll();
  }

  void save(String name) {
    onMount(() -> {
      long handle = open(name);
      mount.vfs().files().write(handle, 0, StandardCharsets.UTF_8.encode(name), true);
      mount.vfs().files().release(handle);
      return "";
    });
  }

  String read(String name) {
    return onMount(() -> text(open(name)));
  }

  private String text(long handle) throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(100);
    int count = mount.vfs().files().read(handle, 0, bytes);
    return new String(bytes.array(), 0, count, StandardCharsets.UTF_8);
  }

  void snapshot() throws Outcome {
    order(
        Request.newBuilder()
            .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
  }

  String readInSnapshot(String file) {
    return onMount(() -> {
      long inode = mount.vfs().options().root();
      for (String name : List.of(".snapshots", "s", file)) {
        inode = mount.vfs().lookup(inode, ByteString.copyFromUtf8(name)).getInode();
      }
      return text(mount.vfs().files().open(Caller.getDefaultInstance(), inode, OpenMode.READ));
    });
  }

  void killMount() {
    mount.host().crash();
  }

  private long open(String name) throws Outcome {
    long root = mount.vfs().options().root();
    ByteString bytes = ByteString.copyFromUtf8(name);
    return mount
        .vfs()
        .files()
        .create(Caller.getDefaultInstance(), root, bytes, 0644, OpenMode.READ_WRITE)
        .handle();
  }

  private String onMount(Callable<String> program) {
    if (!mount.host().isUp()) {
      mount.start();
    }
    cluster.await("the mount", 30, mount::isMounted);
    FutureTask<String> task = new FutureTask<>(program);
    cluster.fibers().start(mount.host(), "program", task);
    cluster.await("the program", 60, task::isDone);
    return assertDoesNotThrow(() -> task.get());
  }

  Reply order(Request.Builder request) throws Outcome {
    try (AdminConnection connection = connect()) {
      return connection.ask(request.build(), 30 * SECOND_NS);
    }
  }

  List<Finding> doctor() throws Exception {
    try (AdminConnection connection = connect()) {
      ClusterAddress address = new ClusterAddress(runningMasters(), Path.of("secret"));
      return Examination.of(new ClusterOptions(), address, connection, MountProbe.TABLE).findings();
    }
  }

  private List<String> runningMasters() {
    return machines.stream().filter(Machine::hasRunningMaster).map(each -> each.name).toList();
  }

  private AdminConnection connect() {
    PeerDirectory peers =
        address ->
            (request, payload, timeoutNs, then) ->
                then.onReply(answer(address, request), Payload.EMPTY);
    return new AdminConnection(peers, () -> {}, runningMasters());
  }

  private synchronized Reply answer(String address, Request request) {
    // Without a leader, doctor also asks the real mounts of the machine that runs this test.
    if (find(address).isEmpty()) {
      return Replies.failure(ErrorCode.DISCONNECTED, "connection refused");
    }
    Machine machine = at(address);
    boolean toMaster = address.equals(machine.name);
    if (!machine.reached) {
      return Replies.failure(ErrorCode.TIMED_OUT, "no answer");
    } else if (!(toMaster ? machine.master.host() : machine.disk.host()).isUp()) {
      return Replies.failure(ErrorCode.DISCONNECTED, "connection refused");
    } else if (request.hasListMasters()) {
      return listMasters();
    } else if (toMaster && !cluster.masters().isLeading()) {
      // After NOT_LEADER, the command would search for seconds of real time.
      return Replies.failure(ErrorCode.IO_ERROR, "no master leads");
    }
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    cluster.ask(
        toMaster ? cluster.masters().leaderAddress() : address,
        request,
        10 * SECOND_NS,
        reply::complete);
    cluster.await("an answer", 11, reply::isDone);
    return reply.join();
  }

  Machine at(String address) {
    return find(address).orElseThrow();
  }

  private Optional<Machine> find(String address) {
    return machines.stream()
        .filter(each -> each.name.equals(address) || each.disk.address().equals(address))
        .findAny();
  }

  private Reply listMasters() {
    ListMastersReply.Builder list = ListMastersReply.newBuilder();
    String leader = cluster.masters().isLeading() ? runningMasters().get(0) : "";
    machines.stream()
        .filter(each -> each.votes)
        .forEach(each ->
            list.addMastersBuilder()
                .setMaster(each.name)
                .setAddress(each.name)
                .setVotes(true)
                .setLeads(each.name.equals(leader)));
    return Reply.newBuilder().setListMasters(list).build();
  }

  @Override
  public void close() {
    cluster.close();
  }
}
