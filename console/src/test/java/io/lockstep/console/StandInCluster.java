package io.lockstep.console;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.MemberMode;
import io.lockstep.tools.cluster.LongReplies;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.process.Fatal;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyServer;
import io.lockstep.wire.netty.ServerOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Answers as the masters and daemons of a large cluster would, each on a port of its own, for
 * {@code tools/bench/console}. One disk heals. It prints the address of the leader, and then for
 * each line of input how many requests the masters have had. Immutable once started, but for that
 * count.
 */
final class StandInCluster {
  private static final int DISKS = 100;
  private static final int MACHINES = 25;
  private static final int VOLUMES = 500;
  private static final int SETS = 2_000;
  private static final int HEALING = 7;

  private final AtomicLong requests = new AtomicLong();
  private final ClusterStatusReply.Builder status =
      ClusterStatusReply.newBuilder().setLevel(FeatureLevel.HIGHEST);
  private final ListMastersReply.Builder masters = ListMastersReply.newBuilder();
  private final Credentials secret;

  private StandInCluster(Credentials secret) {
    this.secret = secret;
  }

  public static void main(String[] arguments) throws Exception {
    SecretFile.ensure(Path.of(arguments[0]));
    StandInCluster cluster = new StandInCluster(SecretFile.read(Path.of(arguments[0])));
    cluster.startProcesses();
    cluster.addVolumes();
    System.out.println(cluster.masters.getMasters(0).getAddress());
    while (System.in.read() >= 0) {
      System.out.println(cluster.requests);
    }
  }

  private static String machine(int number) {
    return "node%02d".formatted(number % MACHINES + 1);
  }

  private String listen(Identity identity, RequestHandler handler) throws IOException {
    return "127.0.0.1:"
        + new NettyServer(
                new ServerOptions("127.0.0.1", 0, secret, identity, Fatal.INSTANCE), handler)
            .start();
  }

  private void startProcesses() throws IOException {
    for (int i = 0; i < 3; i++) {
      String address = listen(Identity.of(Role.MASTER), new LongReplies(this::answer));
      masters
          .addMastersBuilder()
          .setMaster(machine(i))
          .setAddress(address)
          .setVotes(true)
          .setLeads(i == 0);
    }
    for (int i = 0; i < DISKS; i++) {
      UUID id = new UUID(1, i);
      String address =
          listen(Identity.storage(id, 1), (request, payload, responder) -> responder.ok());
      status
          .addDaemonsBuilder()
          .setDaemon(Convert.message(id))
          .setAddress(address)
          .setAlive(true)
          .setMachine(machine(i))
          .setName(machine(i) + "-disk" + (i / MACHINES + 1))
          .setCapacityBytes(8L << 40)
          .setFreeBytes((3_000L + i * 37 % 700) << 30);
    }
  }

  private void addVolumes() {
    for (long i = 1; i <= VOLUMES; i++) {
      status
          .addVolumesBuilder()
          .setVolume(i)
          .setName("project-%03d".formatted(i))
          .setState("LIVE")
          .setReplicas(3)
          .setMinReplicas(2)
          .setInodes(i * 7_919)
          .setBytes(i << 30)
          .setChargedFiles(i * 7_919)
          .setChargedBytes(i << 30)
          .setTakenBytes(i << 31);
    }
    for (int number = 1; number <= SETS; number++) {
      SetConfigMessage.Builder set =
          status
              .getVolumesBuilder(number % VOLUMES)
              .addSetsBuilder()
              .setSet(number)
              .setEpoch(1)
              .setMinReplicas(2)
              .setOpen(true);
      for (int member = 0; member < 3; member++) {
        addMember(set, (number + member) % DISKS);
      }
    }
  }

  private void addMember(SetConfigMessage.Builder set, int disk) {
    DaemonRow.Builder daemon = status.getDaemonsBuilder(disk);
    set.addMembersBuilder()
        .setDaemon(daemon.getDaemon())
        .setName(daemon.getName())
        .setAddress(daemon.getAddress())
        .setMode((disk == HEALING ? MemberMode.WO : MemberMode.RW).number());
    ReplicaRow.Builder replica =
        daemon
            .addReplicasBuilder()
            .setSet(set.getSet())
            .setState("LIVE")
            .setObjects(50_000)
            .setBytes(80L << 30);
    replica.getScrubBuilder().setSet(set.getSet()).setFinishedMs(System.currentTimeMillis());
    if (disk == HEALING) {
      replica.setHealing(true).setHealDone(310).setHealTotal(500).setHealMs(600_000);
    }
  }

  private synchronized void answer(Request request, Payload payload, Responder responder) {
    payload.release();
    requests.incrementAndGet();
    Reply.Builder reply = Reply.newBuilder();
    switch (request.getBodyCase()) {
      case CLUSTER_STATUS -> reply.setClusterStatus(status);
      case LIST_MASTERS -> reply.setListMasters(masters);
      case STAT_FILESYSTEM ->
          reply
              .getStatFilesystemBuilder()
              .setAvailableBytes(
                  status.getDaemonsList().stream().mapToLong(DaemonRow::getFreeBytes).sum() / 3);
      case LIST_MOVES -> reply.getListMovesBuilder().setRepairAfterMs(600_000);
      default -> {}
    }
    responder.reply(reply.build());
  }
}
