package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Convert;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/**
 * A simulated cluster in which one member has lost power and has missed a change of each kind. It
 * knows what every file must contain. Confined to the thread of the simulation.
 */
final class HealCase implements AutoCloseable {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int MEMBERS = 3;
  private static final long SECOND_NS = 1_000_000_000L;
  private static final Caller CALLER = Caller.getDefaultInstance();

  /** What a program does on the mount. */
  private interface Program {
    void run() throws Outcome;
  }

  private final Cluster cluster;
  private final MountNode mount;
  private final PeerDirectory asStorage;
  private final Random random = new Random(1);
  private final Map<String, Files.Created> files = new HashMap<>();
  private final Map<Long, ByteString> model = new TreeMap<>();

  /** The bytes that only the snapshot has, in objects whose numbers the master chooses. */
  private ByteString kept;

  /**
   * @param spares daemons that have no replica yet
   */
  HealCase(long seed, int spares, Variants variants) {
    cluster = new Cluster(seed, MEMBERS + spares, 1, variants);
    mount = cluster.mounts().get(0);
    SimNetwork.Who daemon =
        new SimNetwork.Who(cluster.people(), Role.STORAGE, () -> 0, null, 0, (address, push) -> {});
    asStorage = cluster.network().peers(daemon);
  }

  Cluster cluster() {
    return cluster;
  }

  /** Writes the files, and changes them while a member is away. Returns that member. */
  StorageNode leaveOneBehind() {
    cluster.start(MEMBERS);
    run(() -> {
      for (String name : List.of("same", "changed", "grown", "cut", "shared", "deleted")) {
        write(name, 0, 3 * BLOCK + 100, true);
      }
    });
    kept = model.get(inode("shared"));
    CreateSnapshot.Builder snapshot = CreateSnapshot.newBuilder().setVolume("volume").setName("s");
    ask(cluster.masters().leaderAddress(), Request.newBuilder().setCreateSnapshot(snapshot));
    run(() -> {
      write("shared", BLOCK, BLOCK, true);
      write("torn", 0, 2 * BLOCK, false);
      mount.vfs().files().flush(files.get("torn").handle());
    });
    StorageNode away = members().get(0);
    away.kill(true);
    run(this::changeEverything);
    // Until the marks of the writes are cleared, and the master has deleted the bytes.
    cluster.time().runUntil(cluster.time().nowNs() + 6 * SECOND_NS);
    return away;
  }

  private void changeEverything() throws Outcome {
    write("changed", BLOCK + 10, 100, true);
    write("grown", 20 * BLOCK + 7, BLOCK, true);
    write("shared", 2 * BLOCK, 10, true);
    write("new", 0, 2 * BLOCK + 1, true);
    mount.vfs().setAttributes(CALLER, inode("cut"), new AttributeChange().size(BLOCK + 5));
    model.compute(inode("cut"), (inode, bytes) -> bytes.substring(0, BLOCK + 5));
    for (Files.Created file : files.values()) {
      mount.vfs().files().fsync(file.handle(), false);
      mount.vfs().files().release(file.handle());
    }
    mount.vfs().unlink(CALLER, mount.vfs().options().root(), ByteString.copyFromUtf8("deleted"));
    model.remove(inode("deleted"));
  }

  private void write(String name, int offset, int length, boolean sync) throws Outcome {
    Files vfs = mount.vfs().files();
    if (!files.containsKey(name)) {
      long root = mount.vfs().options().root();
      files.put(
          name, vfs.create(CALLER, root, ByteString.copyFromUtf8(name), 0644, OpenMode.READ_WRITE));
    }
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    vfs.write(files.get(name).handle(), offset, ByteBuffer.wrap(bytes), sync);
    byte[] all = model.getOrDefault(inode(name), ByteString.EMPTY).toByteArray();
    all = Arrays.copyOf(all, Math.max(all.length, offset + length));
    System.arraycopy(bytes, 0, all, offset, length);
    model.put(inode(name), ByteString.copyFrom(all));
  }

  private long inode(String name) {
    return files.get(name).attributes().getInode();
  }

  private void run(Program program) {
    Fibers.Fiber fiber =
        mount
            .fibers()
            .start(
                mount.host(),
                "program",
                () -> {
                  try {
                    program.run();
                  } catch (Outcome e) {
                    throw new AssertionError(e);
                  }
                });
    cluster.await("the program to end", 60, fiber::isEnded);
  }

  /** Tells the master to rebuild the replica of a member on the spare daemon. Returns that one. */
  StorageNode replace(StorageNode lost) {
    List<StorageNode> members = members();
    StorageNode spare =
        cluster.storages().stream().filter(node -> !members.contains(node)).findAny().orElseThrow();
    RetireDaemon.Builder retire =
        RetireDaemon.newBuilder()
            .setDaemon(Convert.message(lost.id()))
            .setRetirement(Retirement.newBuilder().setSuccessor(Convert.message(spare.id())));
    // Nothing runs before the caller has prepared its fault.
    cluster.ask(
        cluster.masters().leaderAddress(),
        Request.newBuilder().setRetireDaemon(retire).build(),
        HealCase::assertOk);
    return spare;
  }

  List<StorageNode> members() {
    SetConfig config = cluster.masters().config();
    return cluster.storages().stream().filter(node -> config.memberOn(node.id()) != null).toList();
  }

  /** Whether the present run of each member's daemon is RW. */
  boolean isInStep() {
    SetConfig config = cluster.masters().config();
    for (StorageNode node : cluster.storages()) {
      Member member = config.memberOn(node.id());
      if (member != null
          && (node.daemon() == null
              || member.mode() != MemberMode.RW
              || member.incarnation() != node.daemon().incarnation())) {
        return false;
      }
    }
    return config.open() && config.members().size() == MEMBERS;
  }

  /** Reads every object of every member, through its checksums. No mark may be left. */
  void assertEveryMemberHasEverything() {
    Map<Long, ByteString> first = objects(members().get(0));
    for (StorageNode node : members()) {
      assertThat(objects(node))
          .as("every object on %s", node.host().name())
          .containsAllEntriesOf(model)
          .containsValue(kept)
          .isEqualTo(first);
    }
  }

  private Map<Long, ByteString> objects(StorageNode node) {
    long set = cluster.masters().config().set();
    ListObjects.Builder list = ListObjects.newBuilder().setSet(set).setEntriesMax(100);
    Reply listed = ask(node.address(), Request.newBuilder().setListObjects(list));
    Map<Long, ByteString> found = new TreeMap<>();
    for (ObjectState object : listed.getListMarks().getObjectsList()) {
      assertThat(object.getDirty() || object.getHalfRepaired() || object.getPendingCount() > 0)
          .as("a mark on %s: %s", node.host().name(), object)
          .isFalse();
      if (!object.getTombstone()) {
        found.put(object.getInode(), pull(node, set, object.getInode()));
      }
    }
    return found;
  }

  private ByteString pull(StorageNode node, long set, long inode) {
    PullObject.Builder pull =
        PullObject.newBuilder().setSet(set).setInode(inode).setLength(64 * BLOCK);
    ByteString[] bytes = new ByteString[1];
    asStorage
        .peer(node.address())
        .call(
            Request.newBuilder().setPullObject(pull).build(),
            SECOND_NS,
            (reply, payload) -> {
              assertOk(reply);
              bytes[0] = ByteString.copyFrom(payload.toByteArray());
              payload.release();
            });
    cluster.await("the bytes", 5, () -> bytes[0] != null);
    return bytes[0];
  }

  private Reply ask(String address, Request.Builder request) {
    Reply[] answer = new Reply[1];
    cluster.ask(address, request.build(), reply -> answer[0] = reply);
    cluster.await("an answer", 5, () -> answer[0] != null);
    assertOk(answer[0]);
    return answer[0];
  }

  private static void assertOk(Reply reply) {
    assertThat(Replies.isOk(reply)).as(reply.getMessage()).isTrue();
  }

  @Override
  public void close() {
    cluster.close();
  }
}
