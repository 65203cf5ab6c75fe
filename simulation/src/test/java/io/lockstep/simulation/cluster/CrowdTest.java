package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.lease.NameLeases;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** What the mounts of one job cost the master, when they all use the same directories. */
@Tag("long")
class CrowdTest extends ReadersCase {
  private static final int MESSAGES_MAX = 60;

  enum Order {
    AT_ONCE,
    IN_TURN,
    BESIDE_THE_DEAD
  }

  private interface Task {
    void run(MountNode mount) throws Outcome;
  }

  /** Between mounts and master, by kind, without renewals. */
  private final Map<String, Integer> messages = new TreeMap<>();

  private void start(int mounts) {
    cluster =
        new Cluster(
            1,
            3,
            mounts,
            variants
                .withPeers((role, peers) -> role.equals("mount") ? counted(peers) : peers)
                .withPushes(
                    push -> messages.merge("pushed " + push.getBodyCase(), 1, Integer::sum) > 0));
    cluster.start();
    applications = new Applications(cluster);
    writer = cluster.mounts().get(0);
    root = writer.vfs().options().root();
    pass(2);
  }

  private PeerDirectory counted(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          if (!request.hasRenewSession() && address.startsWith("master")) {
            messages.merge(request.getBodyCase().name(), 1, Integer::sum);
          }
          peers.peer(address).call(request, payload, timeoutNs, onReply);
        };
  }

  private int takeMessages() {
    int sum = messages.values().stream().mapToInt(Integer::intValue).sum();
    messages.clear();
    return sum;
  }

  private void atOnce(List<MountNode> mounts, Task task) {
    int before = applications.codes().size();
    mounts.forEach(mount -> applications.on(mount, () -> task.run(mount)));
    applications.await(before + mounts.size());
    assertThat(applications.codes()).containsOnly(ErrorCode.OK);
  }

  private static int list(MountNode mount, long directory) throws Outcome {
    List<Long> found = new ArrayList<>();
    long handle = mount.vfs().directories().open(directory);
    mount
        .vfs()
        .directories()
        .read(handle, 0, false, (name, inode, type, next, more) -> found.add(inode));
    mount.vfs().directories().release(handle);
    return found.size() - 2;
  }

  /** As the kernel does, which first looks the name up. */
  private static void create(MountNode mount, long directory, String name) throws Outcome {
    try {
      mount.vfs().lookup(directory, BehindCase.name(name));
    } catch (Outcome e) {
      assertThat(e.code()).isEqualTo(ErrorCode.NOT_FOUND);
    }
    Files files = mount.vfs().files();
    long handle =
        files.create(ROOT, directory, BehindCase.name(name), 0644, OpenMode.READ_WRITE).handle();
    Applications.write(mount, handle, name);
    files.release(handle);
  }

  private long makeDirectory(long parent, String name) throws Outcome {
    return writer.vfs().makeDirectory(ROOT, parent, BehindCase.name(name), 0777).getInode();
  }

  /** The messages for each mount, when all have listed a directory and then create a file there. */
  private int costOfOutputs(int count, Order order) {
    try {
      start(count);
      long out = on(writer, () -> makeDirectory(root, "out"));
      pass(1);
      atOnce(cluster.mounts(), mount -> list(mount, out));
      int dead = order == Order.BESIDE_THE_DEAD ? 5 : 0;
      List<MountNode> living = cluster.mounts().subList(0, count - dead);
      cluster.mounts().subList(count - dead, count).forEach(mount -> mount.host().crash());
      takeMessages();

      Task output = mount -> create(mount, out, mount.host().name());
      if (order == Order.IN_TURN) {
        living.forEach(mount -> atOnce(List.of(mount), output));
      } else {
        atOnce(living, output);
      }
      pass(3);

      int cost = takeMessages() / living.size();
      assertThat(living).noneMatch(MountNode::hasLostASession);
      assertThat(on(writer, () -> list(writer, out))).isEqualTo(living.size());
      return cost;
    } finally {
      close();
      cluster = null;
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"IN_TURN", "BESIDE_THE_DEAD"})
  @Tag("soak")
  void outputsOfTwoHundredMountsAreAsCheapInOtherOrders(Order order) {
    outputsOfManyMountsCostEachAtMostTwiceThoseOfTwenty(200, order);
  }

  @ParameterizedTest
  @CsvSource({"200, AT_ONCE", "80, IN_TURN", "80, BESIDE_THE_DEAD"})
  void outputsOfManyMountsCostEachAtMostTwiceThoseOfTwenty(int count, Order order) {
    int few = costOfOutputs(20, order);

    assertThat(few).isBetween(1, MESSAGES_MAX - 1);
    assertThat(new CrowdTest().costOfOutputs(count, order))
        .isLessThan(MESSAGES_MAX)
        .isLessThanOrEqualTo(2 * few);
  }

  @Test
  void theLargestCrowdThatGetsNoticesIsCheapEnough() {
    assertThat(costOfOutputs(33, Order.IN_TURN)).isBetween(20, MESSAGES_MAX - 1);
  }

  @Test
  void keepingAnUnusedLeaseThroughAllNoticesIsCaught() {
    Patch.of("io.lockstep.fs.vfs.DirectoriesInUse", "use.notices++ < NOTICES_MAX", "true")
        .assertCaughtBy(() -> new CrowdTest().theLargestCrowdThatGetsNoticesIsCheapEnough());
  }

  @Test
  void aNoticeForEachHolderAndChangeIsCaught() {
    Patch.of(NameLeases.class, "notices > NOTICES_MAX", "false")
        .assertCaughtBy(() ->
            assertThat(new CrowdTest().costOfOutputs(200, Order.AT_ONCE)).isLessThan(MESSAGES_MAX));
  }

  /** The files of 40 mounts would not fit if each lease counted as a file of its own. */
  @Test
  void secondStartOfASharedEnvironmentAsksNothing() {
    startSmallMaster(40);
    install(20);

    cluster.mounts().forEach(mount -> atOnce(List.of(mount), each -> importAll(each, 20)));
    pass(5);
    takeMessages();
    atOnce(cluster.mounts(), mount -> importAll(mount, 20));

    assertThat(messages).isEmpty();
    assertThat(isShortOfHeap()).isFalse();
  }

  @Test
  void theStatusSaysWhenTheMastersHeapLimitsTheCaches() {
    startSmallMaster(40);
    install(60);

    cluster.mounts().forEach(mount -> atOnce(List.of(mount), each -> importAll(each, 60)));
    pass(5);

    assertThat(isShortOfHeap()).isTrue();
  }

  private void startSmallMaster(int mounts) {
    variants =
        variants.withLockd((agent, times) ->
            new LockdServer(
                agent, times, LeaseLimits.of(times, 2 << 20), () -> LeaseRules.PRODUCTION));
    start(mounts);
  }

  private void install(int packages) {
    atOnce(
        List.of(writer),
        mount -> {
          for (int i = 0; i < packages; i++) {
            create(mount, makeDirectory(root, "package" + i), "module");
          }
        });
    pass(12);
  }

  private void importAll(MountNode mount, int packages) throws Outcome {
    Files files = mount.vfs().files();
    for (int i = 0; i < packages; i++) {
      long directory = mount.vfs().lookup(root, BehindCase.name("package" + i)).getInode();
      list(mount, directory);
      long module = mount.vfs().lookup(directory, BehindCase.name("module")).getInode();
      long handle = files.open(ROOT, module, OpenMode.READ);
      assertThat(Applications.read(mount, handle)).isEqualTo("module");
      files.release(handle);
    }
  }

  private boolean isShortOfHeap() {
    Request status =
        Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();
    List<Reply> replies = new ArrayList<>();
    cluster.ask(cluster.masters().leaderAddress(), status, reply -> replies.add(reply));
    cluster.await("the status", 10, () -> !replies.isEmpty());
    return replies.get(0).getClusterStatus().getShortOfHeap();
  }
}
