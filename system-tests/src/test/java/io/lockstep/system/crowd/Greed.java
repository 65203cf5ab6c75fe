package io.lockstep.system.crowd;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Await;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.netty.NettyPeers;
import io.lockstep.wire.netty.PushHandler;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/** The scenes in which one party takes what it can, beside the crowd. Immutable. */
final class Greed {
  private static final int LOCKS_EACH = 200_000;
  private static final int LOCKING_PROGRAMS = 250;
  private static final int FRAMES = 200;
  private static final int SESSIONS = 5_000;
  private static final int HUGE_SESSIONS = 80;
  private static final Duration SAVE_TIME_MAX = Duration.ofSeconds(5);
  private static final int DEPTH = 10_000;
  private static final Duration LIST_CPU_MAX = Duration.ofSeconds(1);

  private Greed() {}

  static void twoMountsTakeLocks(Crowd crowd) throws Exception {
    List<BareMount> greedy = crowd.mount(2);
    try {
      AtomicLong taken = new AtomicLong();
      for (BareMount mount : greedy) {
        Crowd.each(Collections.nCopies(LOCKING_PROGRAMS, mount), same -> lockBytes(same, taken));
      }
      System.out.println("  two mounts hold " + taken + " locks");
      assertThat(taken).as("their locks").hasValueGreaterThan(LOCKS_EACH / 2);
      crowd.each(mount -> {
        BareMount.Open file = mount.create(mount.find("home-" + mount.index), "locked");
        assertThat(mount.lockByte(file, 0)).as("another mount's lock").isEqualTo(ErrorCode.OK);
        mount.close(file);
      });
    } finally {
      Crowd.each(greedy, BareMount::unmount);
    }
  }

  /** Locks every second byte of a new file, so that no two locks merge. */
  private static void lockBytes(BareMount mount, AtomicLong taken) throws Outcome {
    long home = mount.find("home-" + mount.index);
    BareMount.Open file = mount.create(home, UUID.randomUUID().toString());
    for (long i = 0; i < LOCKS_EACH / LOCKING_PROGRAMS; i++) {
      ErrorCode code = mount.lockByte(file, 2 * i);
      if (!code.isOk()) {
        assertThat(code).isEqualTo(ErrorCode.NO_LOCKS);
        return;
      }
      taken.incrementAndGet();
    }
  }

  static void readerBeginsLargeFrames(Crowd crowd) throws Exception {
    Site site = crowd.site;
    MemberMessage member = crowd.first().sets().get(0).getMembers(0);
    String leader = site.cluster.ready(site.cluster.leader()).address();
    ByteString value = ByteString.copyFrom(new byte[Limits.HEADER_BYTES_MAX - 1_000]);
    Request large = Request.newBuilder().setSetXattr(SetXattr.newBuilder().setValue(value)).build();
    byte[] payload = new byte[Limits.PAYLOAD_BYTES_MAX];
    try (NettyPeers reader = site.connect("frames", true, () -> 0, PushHandler.NONE);
        StallingRelays relays = new StallingRelays()) {
      for (int i = 0; i < FRAMES; i++) {
        for (Peer server :
            List.of(
                reader.peer(relays.to(leader)),
                reader.daemon(relays.to(member.getAddress()), Convert.uuid(member.getDaemon())))) {
          server.call(
              large, Payload.of(payload), Await.DEADLINE_NS, (reply, body) -> body.release());
        }
        // One after another, because a server drops a part of many handshakes at once.
        relays.awaitStalled();
      }
      crowd.each(mount -> mount.save("frames"));
    }
  }

  static void readerOpensSessions(Crowd crowd) throws Exception {
    Site site = crowd.site;
    String leader = site.cluster.ready(site.cluster.leader()).address();
    Map<ErrorCode, Integer> codes = new ConcurrentSkipListMap<>();
    AtomicBoolean flooding = new AtomicBoolean(true);
    AtomicLong longestNs = new AtomicLong();
    Runnable joinSaves =
        Crowd.start(
            List.of(crowd.first()),
            mount -> {
              for (int i = 0; flooding.get(); i++) {
                long beganNs = System.nanoTime();
                mount.save("sessions-" + i);
                longestNs.accumulateAndGet(System.nanoTime() - beganNs, Math::max);
              }
            });
    try (NettyPeers reader = site.connect("sessions", true, () -> 0, PushHandler.NONE)) {
      Peer master = reader.peer(leader);
      open(master, BareMount.opening(crowd.volume, "m".repeat(900_000)), HUGE_SESSIONS, 16, codes);
      open(master, BareMount.opening(crowd.volume, "/m"), SESSIONS, 1_000, codes);
      Crowd.each(crowd.mount(1), BareMount::unmount);
      // The end of these sessions is work for the log, too.
      Await.until(
          "the reader's sessions have expired",
          () -> {
            TestCluster.Said status = site.cluster.ask("cluster", "status", "--output=json");
            return status.out().contains("\"/mnt/0\"") && !status.out().contains("\"/m\"");
          });
    } finally {
      flooding.set(false);
      joinSaves.run();
    }
    Duration longest = Duration.ofNanos(longestNs.get());
    System.out.printf("  answers: %s; the longest save took %d ms%n", codes, longest.toMillis());
    assertThat(codes).as("answers").containsKeys(ErrorCode.OK, ErrorCode.NAME_TOO_LONG);
    assertThat(longest).as("the longest save").isLessThan(SAVE_TIME_MAX);
  }

  /** Opens sessions that nobody renews, {@code atOnce} at a time, and counts the answers. */
  private static void open(
      Peer master, OpenSession.Builder open, int count, int atOnce, Map<ErrorCode, Integer> codes)
      throws InterruptedException {
    open.setReadOnly(true).setVersion(Build.current(open.getVersion()).text());
    Semaphore room = new Semaphore(atOnce);
    for (int i = 0; i < count; i++) {
      room.acquire();
      master.call(
          Request.newBuilder().setOpenSession(open).build(),
          Await.DEADLINE_NS,
          (reply, body) -> {
            body.release();
            codes.merge(Replies.code(reply), 1, Integer::sum);
            room.release();
          });
    }
    room.acquire(atOnce);
  }

  static void lockListBesideADeepTree(Crowd crowd) throws Exception {
    List<BareMount> digger = crowd.mount(1);
    try {
      Crowd.each(
          digger,
          mount -> {
            long directory = mount.root();
            for (int i = 0; i < DEPTH; i++) {
              directory = mount.mkdir(directory, "deep");
            }
            BareMount.Open last = mount.create(directory, "last");
            mount.sync(last);
          });
      crowd.site.cluster.awaitRest();
      String leader = crowd.site.cluster.leader();
      Duration before = crowd.site.cpu().get(leader);
      TestCluster.Said list = crowd.site.cluster.lockstep("lock", "list");
      Duration used = crowd.site.cpu().get(leader).minus(before);
      long rows = list.out().lines().filter(line -> line.contains("deep/deep")).count();
      System.out.printf("  lock list: %d deep rows, %d ms of CPU%n", rows, used.toMillis());
      assertThat(list.exitCode()).as(list.err()).isZero();
      assertThat(rows).as("rows with a deep path").isPositive();
      assertThat(used).as("the leader's CPU time").isLessThan(LIST_CPU_MAX);
      // This listing also has the long paths of the directories.
      TestCluster.Said whole = crowd.site.cluster.lockstep("lock", "list", "--output", "json");
      assertThat(whole.exitCode()).as(whole.err()).isZero();
    } finally {
      Crowd.each(digger, BareMount::unmount);
    }
  }
}
