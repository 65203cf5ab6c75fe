package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Consumer;

/** A mount writes streams, whose bytes three members pass along (P44). Times are simulated. */
final class RelayScenes {
  private static final int MIB = 1 << 20;
  private static final long SECOND_NS = 1_000_000_000L;

  private RelayScenes() {}

  /** A cluster whose links between processes may be slow, and count what they carry. */
  private static final class Stage implements AutoCloseable {
    final Delays delays = new Delays();
    final SizeCase it;

    /** By the name of the sender. */
    final Map<String, Long> sentBytes = new HashMap<>();

    /** How long the link of each kind of process takes for a MiB. */
    final Map<String, Long> mibNs = new HashMap<>(Map.of("mount", SECOND_NS / 100));

    /** The receiver of these bytes flips a bit of them. */
    BiPredicate<String, Request> damages = (host, request) -> false;

    /** The receiver of this request never answers it. */
    BiPredicate<String, Request> ignores = (host, request) -> false;

    /** Whether all calls to a member share one connection (P11). */
    boolean oneLane;

    int reports;
    int mebibytes;
    private final Map<String, Long> freeNs = new HashMap<>();

    Stage() {
      this(Variants.production());
    }

    Stage(Variants variants) {
      variants
          .withPeers((role, peers) -> linked(role, delays.delaying(peers)))
          .withHandlers(this::damaging);
      it = new SizeCase(1, 3, variants);
      it.first.run(SizeCase.Program::fsync);
      it.second.run(file -> {});
      it.pass(2);
    }

    private PeerDirectory linked(String role, PeerDirectory peers) {
      return address -> behindLink(role, peers.peer(oneLane ? address.split("#", 2)[0] : address));
    }

    private Peer behindLink(String role, Peer peer) {
      return (request, payload, timeoutNs, onReply) -> {
        reports += request.hasReportMember() ? 1 : 0;
        if (payload.sizeBytes() < MIB || role.equals("master")) {
          peer.call(request, payload, timeoutNs, onReply);
          return;
        }
        SimHost sender = it.cluster.time().runningHost();
        sentBytes.merge(sender.name(), (long) payload.sizeBytes(), Long::sum);
        long doneNs = Math.max(freeNs.getOrDefault(sender.name(), 0L), nowNs());
        doneNs += mibNs.getOrDefault(role, 0L);
        freeNs.put(sender.name(), doneNs);
        Payload copy = Payload.of(payload.toByteArray());
        payload.release();
        sender.after(
            doneNs - nowNs(), "the link", () -> peer.call(request, copy, timeoutNs, onReply));
      };
    }

    private RequestHandler damaging(String host, RequestHandler handler) {
      return (request, payload, responder) -> {
        if (ignores.test(host, request)) {
          return;
        }
        if (!request.hasStageBytes() || !damages.test(host, request)) {
          handler.onRequest(request, payload, responder);
          return;
        }
        byte[] bytes = payload.toByteArray();
        bytes[0] ^= 1;
        handler.onRequest(request, Payload.of(bytes), responder);
      };
    }

    long nowNs() {
      return it.cluster.time().nowNs();
    }

    void append(SizeCase.Program file, int count) throws Outcome {
      for (int i = 0; i < count; i++) {
        file.append(letter(mebibytes++).repeat(MIB));
      }
    }

    private static String letter(int mebibyte) {
      return Character.toString('a' + mebibyte % 26);
    }

    /** Returns how long writing and syncing so many MiB takes. */
    double stream(int count) {
      long beginNs = nowNs();
      it.first.run(file -> {
        append(file, count);
        file.fsync();
      });
      return (nowNs() - beginNs) / 1e9;
    }

    double sentMib(String host) {
      return sentBytes.getOrDefault(host, 0L) / (double) MIB;
    }

    long staged(int daemon) {
      return it.cluster.storages().get(daemon).daemon().counters().get("staged_writes");
    }

    long relayFailures() {
      return it.first.mount.counters().get("relay_failures");
    }

    /** Each member has each MiB, and none was ever reported. */
    void assertWhole() {
      assertThat(reports).as("reports").isZero();
      assertThat(it.cluster.inStep(it.cluster.masters().config())).hasSize(3);
      for (StorageNode only : it.cluster.storages()) {
        Consumer<String> cut = name -> it.cluster.network().cut("mount2", name);
        it.cluster.storages().stream()
            .filter(node -> node != only)
            .map(node -> node.host().name())
            .forEach(cut);
        assertReadable();
        it.cluster.network().mendAll();
      }
    }

    void assertReadable() {
      it.second.run(file -> {
        for (int i = 0; i < mebibytes; i++) {
          String found = new String(file.read((long) i * MIB, MIB), UTF_8);
          assertThat(found.equals(letter(i).repeat(MIB))).as("MiB %d is right", i).isTrue();
        }
      });
    }

    /** Kills the writer, with all that it has on the way. The file must be a prefix then. */
    void assertCrashLeavesNoGap() {
      it.cluster.network().loseRequestsOf(it.first.mount.host());
      it.first.mount.host().crash();
      it.pass(15);
      long size = it.second.stat().getSize();
      for (long offset = 0; offset < size; offset += MIB) {
        assertThat(it.second.content(offset)).as("at %d of %d", offset, size).doesNotContain(".");
      }
    }

    @Override
    public void close() {
      it.close();
    }
  }

  private static BiPredicate<String, Request> stagingAt(int member) {
    return (to, request) -> request.hasStageBytes() && to.startsWith("storage:" + member);
  }

  static void eachLinkCarriesAStreamOnce() {
    try (Stage stage = new Stage()) {
      stage.mibNs.put("storage", SECOND_NS / 100);
      assertThat(stage.stream(24)).as("seconds").isLessThan(0.36);
      assertThat(stage.sentBytes).containsOnlyKeys("mount1", "storage1", "storage2");
      assertThat(stage.sentBytes.values()).containsOnly(24L * MIB);
      stage.assertWhole();
    }
  }

  static void commitIsNotRelayed() {
    try (Stage stage = new Stage()) {
      List<BodyCase> sent = new ArrayList<>();
      stage.delays.delay((to, request) -> !sent.add(request.getBodyCase()));
      stage.it.first.run(file -> file.append("x".repeat(MIB / 2)).fsync());
      assertThat(sent).contains(BodyCase.WRITE_OBJECT).doesNotContain(BodyCase.STAGE_BYTES);
    }
  }

  static void smallWriteDoesNotPassAStagedOne() {
    try (Stage stage = new Stage()) {
      stage.delays.delay(stagingAt(3));
      stage.it.first.run(file -> stage.append(file, 1));
      stage.it.first.run(file -> file.append("end"));
      stage.it.pass(0.5);
      stage.assertCrashLeavesNoGap();
    }
  }

  static void writeDoesNotPassOneWhoseBytesAreMissing() {
    try (Stage stage = new Stage()) {
      stage.damages =
          (host, request) -> host.equals("storage1") && request.getStageBytes().getNumber() == 1;
      Delays.Delay staging = stage.delays.delayAnswers(stagingAt(1));
      stage.it.first.run(file -> stage.append(file, 2));
      stage.it.pass(0.5);
      Delays.Delay repeats = stage.delays.delay((to, request) -> request.hasWriteObject());
      stage.delays.end(staging, stage.it);
      assertThat(repeats.late()).as("repeats with the payload").isNotEmpty();
      stage.assertCrashLeavesNoGap();
    }
  }

  /** The third write is staged, but waits behind the second until the first has met a hang-up. */
  static void memberNeedsToHangUpOnlyOnce() {
    try (Stage stage = new Stage()) {
      stage.damages = (host, request) -> host.equals("storage1");
      Delays.Delay second =
          stage.delays.delayAnswers(
              stagingAt(1).and((to, request) -> request.getStageBytes().getNumber() == 2));
      List<Long> used = new ArrayList<>();
      stage.delays.delay((to, request) ->
          request.hasWriteStaged() && !used.add(request.getWriteStaged().getNumber()));
      Delays.Delay first = stage.delays.delay((to, request) -> request.hasWriteStaged());
      stage.it.first.run(file -> stage.append(file, 3));
      stage.it.pass(0.5);
      stage.delays.end(first, stage.it);
      stage.delays.drop(second);
      stage.assertReadable();
      assertThat(used).containsOnly(1L);
    }
  }

  static void damagedBytesAreSentAgain() {
    try (Stage stage = new Stage()) {
      stage.damages = (host, request) -> host.equals("storage1");
      stage.stream(6);
      assertThat(stage.relayFailures()).isOne();
      stage.assertWhole();
    }
  }

  /** The first member hangs up only when it has answered for the bytes that it is passing on. */
  static void hangUpBehindAStalledRelayBlamesNobody() {
    try (Stage stage = new Stage()) {
      stage.oneLane = true;
      stage.mibNs.put("storage", SECOND_NS / 20);
      stage.damages =
          (host, request) -> host.equals("storage1") && request.getStageBytes().getNumber() == 4;
      stage.ignores =
          (host, request) -> host.equals("storage2") && request.getStageBytes().getNumber() > 4;
      assertThat(stage.stream(12)).as("seconds").isBetween(3.0, 4.0);
      assertThat(stage.reports).isZero();
      stage.assertWhole();
    }
  }

  static void stalledRelayCostsTwoSecondsAndBlamesNobody() {
    try (Stage stage = new Stage()) {
      stage.stream(1);
      stage.it.cluster.network().cut("storage2", "storage3");
      assertThat(stage.stream(12)).as("seconds").isBetween(2.0, 2.6);
      assertThat(stage.stream(4)).as("seconds during the pause").isLessThan(0.3);
      stage.it.cluster.network().mendAll();
      stage.it.pass(60);
      stage.sentBytes.clear();
      stage.stream(4);
      assertThat(stage.sentMib("mount1")).as("after the pause").isEqualTo(4);
      stage.assertWhole();
    }
  }

  static void crawlingRelayIsLeft() {
    try (Stage stage = new Stage()) {
      stage.mibNs.put("storage", SECOND_NS / 3);
      assertThat(stage.stream(40)).as("seconds").isLessThan(5);
      assertThat(stage.reports).isZero();
    }
  }

  static void slowLinkKeepsItsRelay() {
    try (Stage stage = new Stage()) {
      stage.mibNs.putAll(Map.of("mount", SECOND_NS / 2, "storage", SECOND_NS / 2));
      stage.stream(12);
      assertThat(stage.sentMib("mount1")).isEqualTo(12);
      assertThat(stage.reports).isZero();
    }
  }

  static void newEpochEndsTheWait() {
    try (Stage stage = new Stage()) {
      stage.delays.delay(stagingAt(3));
      stage.it.first.start(file -> {
        stage.append(file, 2);
        file.fsync();
      });
      stage.it.pass(0.1);
      long beginNs = stage.nowNs();
      stage.it.cluster.storages().get(2).kill(false);
      stage.it.cluster.storages().get(2).start();
      assertThat(stage.it.first.await()).isEqualTo(ErrorCode.OK);
      assertThat((stage.nowNs() - beginNs) / 1e9).as("seconds").isLessThan(1.5);
    }
  }

  static void relayGoesOnWithoutADeadMember() {
    try (Stage stage = new Stage()) {
      stage.it.cluster.storages().get(1).kill(false);
      stage.stream(4);
      stage.sentBytes.clear();
      stage.stream(4);
      assertThat(stage.sentMib("mount1")).isEqualTo(4);
      stage.assertReadable();
    }
  }

  static void stagedBytesGiveNoRightToWrite() {
    try (Stage stage = new Stage(Variants.production().withCallTimeouts())) {
      stage.it.first.run(file -> file.append("old").fsync());
      Delays.Delay staging = stage.delays.delayAnswers(stagingAt(1));
      stage.it.first.run(file -> file.write(0, "x".repeat(MIB)));
      stage.it.pass(0.1);
      stage.it.order(
          Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setOlderThanMs(1)));
      stage.it.pass(0.5);
      Delays.Delay changes = stage.delays.delay((to, request) -> request.hasWriteStaged());
      stage.delays.end(staging, stage.it);
      assertThat(changes.late()).as("changes without a lease").isEmpty();
      assertThat(stage.it.second.content()).isEqualTo("old");
    }
  }

  static void abandonedBytesExpire() {
    try (Stage stage = new Stage()) {
      stage.delays.delayAnswers(stagingAt(1));
      stage.it.first.run(file -> stage.append(file, 2));
      stage.it.pass(0.5);
      stage.it.first.mount.host().crash();
      assertThat(stage.staged(2)).isEqualTo(2);
      stage.it.pass(11);
      assertThat(stage.staged(2)).isZero();
    }
  }

  /** Each set has slots for 16 flushes, and so two sets on the same daemons would fill them. */
  static void streamsOfSeveralSetsWaitForRoom() {
    try (Stage stage = new Stage(Variants.production().withTinySets())) {
      MountNode mount = stage.it.first.mount;
      List<Long> handles = new ArrayList<>();
      for (int i = 0; i < 10; i++) {
        String name = "stream" + i;
        stage.it.first.run(file -> handles.add(create(file, name)));
        stage.it.pass(2);
      }
      assertThat(stage.it.cluster.masters().configs()).hasSizeGreaterThan(1);
      stage.sentBytes.clear();
      Delays.Delay writes = stage.delays.delay((to, request) -> request.hasWriteStaged());
      Applications writers = new Applications(stage.it.cluster);
      for (long handle : handles) {
        writers.on(
            mount,
            () -> {
              for (int i = 0; i < 3; i++) {
                mount.vfs().files().write(handle, (long) i * MIB, ByteBuffer.allocate(MIB), false);
              }
              mount.vfs().files().fsync(handle, false);
            });
        stage.it.pass(0.05);
      }
      stage.delays.end(writes, stage.it);
      writers.await(handles.size());
      assertThat(writers.codes()).containsOnly(ErrorCode.OK);
      assertThat(stage.sentMib("mount1")).isEqualTo(30);
    }
  }

  private static long create(SizeCase.Program program, String name) throws Outcome {
    long root = program.mount.vfs().options().root();
    long handle =
        program
            .files()
            .create(ReadersCase.ROOT, root, BehindCase.name(name), 0644, OpenMode.READ_WRITE)
            .handle();
    Applications.write(program.mount, handle, "x");
    program.files().fsync(handle, false);
    return handle;
  }
}
