package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.fs.snapshots.SnapshotChanges.Difference;
import io.lockstep.fs.snapshots.SnapshotChanges.Digests;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertSnapshot;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The ranges and digests that members give for snapshots agree with plain reading. */
class SnapshotChangesTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int MIB = 1 << 20;
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final String CLIENT = "fs.snapshots.SnapshotChanges";

  @Test
  @Tag("long")
  void rangesAndDigestsAgreeWithReading() {
    int first = Integer.getInteger("seed", 0);
    for (int seed = first; seed < first + Integer.getInteger("seeds", 3); seed++) {
      System.out.println("SnapshotChangesTest seed " + seed);
      fuzz(seed);
    }
  }

  private static void fuzz(int seed) {
    Variants variants = Variants.production().withEagerCompaction();
    int[] segmentBytes = {0, MIB, 75 * BLOCK};
    try (Scene scene = new Scene(seed, variants.withSegments(segmentBytes[seed % 3]))) {
      Random random = new Random(seed);
      List<String> names = new ArrayList<>();
      scene.write(0, scene.bytes(MIB + random.nextInt(MIB)));
      for (int round = 0; round < 6; round++) {
        StorageNode away = scene.it.cluster.storages().get(random.nextInt(3));
        boolean heals = random.nextInt(3) == 0;
        if (heals) {
          away.kill(random.nextBoolean());
        }
        for (int i = random.nextInt(8); i > 0; i--) {
          scene.change(random);
        }
        names.add(scene.snapshot("s" + round));
        if (heals) {
          away.start();
        }
        scene.it.pass(random.nextInt(3) * random.nextInt(12));
        scene.check(names.get(random.nextInt(names.size())), names.get(names.size() - 1));
        scene.check(
            names.get(random.nextInt(names.size())), names.get(random.nextInt(names.size())));
        if (round == 3) {
          scene.revert(names.get(random.nextInt(names.size())));
        } else if (round == 2) {
          scene.delete(names.remove(random.nextInt(names.size())));
        }
      }
      scene.checkLive();
    }
  }

  @Test
  void oneChangedBlockIsFoundWithoutReadingTheRest() {
    try (Scene scene = Scene.withImage()) {
      scene.write(5 * BLOCK + 7, scene.bytes(9));
      scene.write(9 * BLOCK, Arrays.copyOfRange(scene.live, 9 * BLOCK, 10 * BLOCK));
      scene.punch(20 * BLOCK, 2 * BLOCK);
      scene.snapshot("target");
      scene.assertCheap("target");
      scene.revert("target");
      scene.write(0, Arrays.copyOf(scene.live, 1));
      scene.snapshot("later");
      scene.revert("target");
      scene.snapshot("renumbered");
      assertThat(scene.ask(() -> scene.plain("renumbered") != scene.plain("base"))).isTrue();
      scene.assertCheap("renumbered");
    }
  }

  /** The program restores the old bytes, so the object equals the base when the member looks. */
  @Test
  void writeDuringTheComparisonHidesNoChange() {
    try (Scene scene = Scene.withImage()) {
      byte[] old = Arrays.copyOf(scene.live, BLOCK);
      scene.write(0, scene.bytes(BLOCK));
      scene.snapshot("target");
      scene.checkAround(Request::hasDiffObjects, () -> scene.write(0, old));
    }
  }

  @Test
  void writeDuringTheDigestChangesNone() {
    try (Scene scene = Scene.withImage()) {
      scene.snapshot("target");
      scene.checkAround(Request::hasDigestObject, () -> scene.write(0, scene.bytes(1)));
    }
  }

  /** The mount and the only member that it reaches have missed that this member is out of step. */
  @Test
  void memberOutOfStepGivesNoDigest() {
    try (Scene scene = new Scene(1, Variants.production())) {
      SimNetwork network = scene.it.cluster.network();
      scene.write(0, scene.bytes(3));
      scene.snapshot("base");
      scene.write(0, scene.bytes(3));
      scene.it.pass(3);
      scene.check("base", "base");
      network.cut("master", "storage1");
      network.cut("storage1", "master");
      network.cut("mount1", "storage1");
      network.cut("mount2", "storage2");
      network.cut("mount2", "storage3");
      network.swallowPushes(true);
      scene.it.hold(Request::hasGetSetConfigs);
      scene.write(0, scene.bytes(3));
      network.swallowPushes(false);
      scene.snapshot("target");
      Map<Long, ByteString> found = new TreeMap<>();
      Applications reader = scene.start(() -> found.putAll(scene.digests(scene.file("target"))));
      scene.it.pass(5);
      network.mendAll();
      scene.it.holdNoMore();
      scene.it.deliver();
      reader.await(1);
      assertThat(found).isEqualTo(digestsOf(scene.live));
    }
  }

  @Test
  void baseThatNoMemberCanReadCountsAsChanged() {
    try (Scene scene = new Scene(1, Variants.production())) {
      byte[] text = "doomed".getBytes(StandardCharsets.UTF_8);
      scene.write(0, Arrays.copyOf(text, MIB));
      scene.snapshot("base");
      scene.write(0, scene.bytes(BLOCK));
      scene.snapshot("target");
      scene.it.pass(15);
      for (StorageNode node : scene.it.cluster.storages()) {
        node.disk().pagesToDamage(text).get(0).flipBit(1);
      }
      assertThat(scene.ask(() -> scene.diff("base", "target")).data())
          .containsExactly(new Range(0, MIB));
    }
  }

  static Stream<ScriptedScene.Mutant> mutants() {
    ScriptedScene fuzz = () -> Stream.of(0, 1, 2, 3, 4, 5).forEach(SnapshotChangesTest::fuzz);
    ScriptedScene cheap =
        () -> new SnapshotChangesTest().oneChangedBlockIsFoundWithoutReadingTheRest();
    ScriptedScene written = () -> new SnapshotChangesTest().writeDuringTheComparisonHidesNoChange();
    ScriptedScene stale = () -> new SnapshotChangesTest().memberOutOfStepGivesNoDigest();
    return Stream.of(
        written.catches(
            "no second question",
            CLIENT,
            "piece.locate(master).object() != piece.object()",
            "false"),
        stale.catches("any epoch", CLIENT, "piece.set(), piece.epoch()", "piece.set(), 0"),
        cheap.catches(
            "any layer", "storage.store.BlockPlaces", "own.layer() == theirs.layer()", "true"),
        cheap.catches(
            "no sharing", "storage.store.BlockPlaces", "own.layer() == theirs.layer()", "false"),
        cheap.catches(
            "no holes", "storage.server.objects.ObjectDiff", ".addAllHoles(messages(holes))", ""),
        fuzz.catches(
            "no holes between pieces",
            CLIENT,
            "range.narrowedTo(0, base.dataEnd())",
            "Range.NONE"));
  }

  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("long")
  void mutantIsCaught(ScriptedScene.Mutant mutant) {
    mutant.assertCaught();
  }

  private static Map<Long, ByteString> digestsOf(byte[] bytes) {
    Map<Long, ByteString> digests = new TreeMap<>();
    for (int at = 0; at < bytes.length; at += MIB) {
      byte[] unit = Arrays.copyOfRange(bytes, at, Math.min(bytes.length, at + MIB));
      if (!Arrays.equals(unit, new byte[unit.length])) {
        digests.put((long) at, ByteString.copyFrom(Checksums.sha256(unit)));
      }
    }
    return digests;
  }

  private interface Question<T> {
    T ask() throws Outcome;
  }

  private interface Change {
    void make(Files files, long handle) throws Outcome;
  }

  /** The first mount writes one file, and the second asks. */
  private static final class Scene implements AutoCloseable {
    final SizeCase it;
    final Map<String, byte[]> versions = new TreeMap<>();
    final Random noise = new Random(1);
    byte[] live = {};
    long reverts;

    Scene(long seed, Variants variants) {
      it = new SizeCase(seed, 3, variants);
    }

    static Scene withImage() {
      Scene scene = new Scene(1, Variants.production().withSegments(0));
      scene.write(0, scene.bytes(2 * MIB));
      scene.snapshot("base");
      return scene;
    }

    byte[] bytes(int count) {
      byte[] bytes = new byte[count];
      noise.nextBytes(bytes);
      return bytes;
    }

    void change(Random random) {
      int offset = random.nextInt(random.nextInt(4) == 0 ? 4 * MIB : live.length + 1);
      offset -= random.nextBoolean() ? offset % BLOCK : 0;
      int length = 1 + random.nextInt(random.nextBoolean() ? 3 * BLOCK : MIB);
      switch (random.nextInt(8)) {
        case 0 -> truncate(offset);
        case 1 -> truncate(Math.max(0, live.length + random.nextInt(-BLOCK, BLOCK)));
        case 2, 3 -> punch(offset, 2 * length);
        case 4 -> write(offset, new byte[length]);
        default -> write(offset, bytes(length));
      }
    }

    void write(int offset, byte[] bytes) {
      live = Arrays.copyOf(live, Math.max(live.length, offset + bytes.length));
      System.arraycopy(bytes, 0, live, offset, bytes.length);
      make((files, handle) -> files.write(handle, offset, ByteBuffer.wrap(bytes), false));
    }

    void punch(int offset, int length) {
      live = live.clone();
      Arrays.fill(
          live, Math.min(offset, live.length), Math.min(offset + length, live.length), (byte) 0);
      make((files, handle) -> files.allocate(handle, offset, length, true, true, false));
    }

    void truncate(int size) {
      live = Arrays.copyOf(live, size);
      Vfs vfs = it.first.mount.vfs();
      make((files, at) ->
          vfs.setAttributes(ROOT, files.inode(at), new AttributeChange().size(size)));
    }

    private void make(Change change) {
      MountNode mount = it.first.mount;
      Applications writer = new Applications(it.cluster);
      writer.on(
          mount,
          () -> {
            long handle = Applications.open(mount).handle();
            change.make(mount.vfs().files(), handle);
            mount.vfs().files().fsync(handle, true);
            mount.vfs().files().release(handle);
          });
      writer.await(1);
      assertThat(writer.codes()).containsExactly(ErrorCode.OK);
    }

    String snapshot(String name) {
      CreateSnapshot.Builder cut = CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(Request.newBuilder().setCreateSnapshot(cut.setName(name)));
      versions.put(name, live);
      return name;
    }

    void delete(String name) {
      DeleteSnapshot.Builder delete = DeleteSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(Request.newBuilder().setDeleteSnapshot(delete.setName(name)));
    }

    void revert(String name) {
      it.cluster.mounts().forEach(mount -> mount.host().crash());
      it.pass(15);
      RevertSnapshot.Builder revert = RevertSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(Request.newBuilder().setRevertSnapshot(revert.setName(name).setRequestId(++reverts)));
      long volume = it.cluster.masters().volume().getVolume();
      it.cluster.await(
          "the revert",
          60,
          () ->
              it.cluster.masters().catalogue(all -> all.snapshots(volume)).getRevert().getPhase()
                  == RevertRecord.Phase.DONE);
      it.cluster.mounts().forEach(MountNode::start);
      it.cluster.await(
          "the mounts", 60, () -> it.cluster.mounts().stream().allMatch(MountNode::isMounted));
      live = versions.get(name);
    }

    private void order(Request.Builder request) {
      CompletableFuture<Reply> answer = it.order(request);
      it.cluster.await("an answer", 60, answer::isDone);
      assertThat(answer.join().getCode()).as(answer.join().getMessage()).isZero();
    }

    MountNode reader() {
      return it.second.mount;
    }

    SnapshotChanges changes() {
      return reader().client().changes();
    }

    Applications start(Applications.Task task) {
      Applications reader = new Applications(it.cluster);
      reader.on(reader(), task);
      return reader;
    }

    <T> T ask(Question<T> question) {
      List<T> answer = new ArrayList<>();
      Applications reader = start(() -> answer.add(question.ask()));
      reader.await(1);
      assertThat(reader.codes()).containsExactly(ErrorCode.OK);
      return answer.get(0);
    }

    long file(String snapshot) throws Outcome {
      Vfs vfs = reader().vfs();
      long all = vfs.lookup(vfs.options().root(), ByteString.copyFromUtf8(".snapshots")).getInode();
      long top = vfs.lookup(all, ByteString.copyFromUtf8(snapshot)).getInode();
      return vfs.lookup(top, Applications.NAME).getInode();
    }

    long plain(String snapshot) throws Outcome {
      return SnapshotTree.plain(file(snapshot));
    }

    /** All steps together. An empty name stands for no base. */
    Difference diff(String base, String target) throws Outcome {
      List<Range> data = new ArrayList<>();
      List<Range> holes = new ArrayList<>();
      long at = 0;
      while (at < versions.get(target).length) {
        Difference step = changes().diff(base.isEmpty() ? 0 : file(base), file(target), at);
        data.addAll(step.data());
        holes.addAll(step.holes());
        assertThat(step.end()).isGreaterThan(at);
        at = step.end();
      }
      return new Difference(data, holes, at);
    }

    Map<Long, ByteString> digests(long file) throws Outcome {
      Map<Long, ByteString> all = new TreeMap<>();
      for (long at = 0; at < reader().vfs().attributes(file).getSize(); ) {
        Digests step = changes().digest(file, at, Long.MAX_VALUE);
        all.putAll(step.byOffset());
        assertThat(step.end()).isGreaterThan(at);
        at = step.end();
      }
      return all;
    }

    void check(String base, String target) {
      assertTurns(ask(() -> diff(base, target)), versions.get(base), versions.get(target));
      assertTurns(ask(() -> diff("", target)), new byte[0], versions.get(target));
      assertThat(ask(() -> digests(file(target)))).isEqualTo(digestsOf(versions.get(target)));
    }

    void checkLive() {
      long root = reader().vfs().options().root();
      assertThat(ask(() -> digests(reader().vfs().lookup(root, Applications.NAME).getInode())))
          .isEqualTo(digestsOf(live));
    }

    /** These requests reach the members only after the write. */
    void checkAround(Predicate<Request> requests, Runnable write) {
      List<Difference> found = new ArrayList<>();
      Map<Long, ByteString> digests = new TreeMap<>();
      it.hold(requests);
      Applications reader =
          start(() -> {
            found.add(diff("base", "target"));
            digests.putAll(digests(file("target")));
          });
      it.pass(0.1);
      write.run();
      it.deliver();
      it.holdNoMore();
      it.pass(0.1);
      if (reader.codes().isEmpty()) {
        it.deliver();
      }
      reader.await(1);
      assertTurns(found.get(0), versions.get("base"), versions.get("target"));
      assertThat(digests).isEqualTo(digestsOf(versions.get("target")));
    }

    void assertCheap(String target) {
      it.pass(15);
      long before = bytesRead();
      assertThat(ask(() -> diff("base", target)))
          .isEqualTo(
              new Difference(
                  List.of(new Range(5 * BLOCK, 6 * BLOCK)),
                  List.of(new Range(20 * BLOCK, 22 * BLOCK)),
                  2 * MIB));
      assertThat(bytesRead() - before).as("bytes read").isBetween(1L, 16L * BLOCK);
    }

    private long bytesRead() {
      return it.cluster.storages().stream().mapToLong(node -> node.disk().bytesRead()).sum();
    }

    private static void assertTurns(Difference found, byte[] base, byte[] target) {
      assertThat(found.end()).isEqualTo(target.length);
      byte[] copy = Arrays.copyOf(base, target.length);
      for (Range range : found.data()) {
        int at = (int) range.offset();
        System.arraycopy(target, at, copy, at, (int) range.length());
      }
      for (Range range : found.holes()) {
        Arrays.fill(copy, (int) range.offset(), (int) range.end(), (byte) 0);
      }
      assertThat(Arrays.mismatch(copy, target)).as("the first wrong byte").isEqualTo(-1);
    }

    @Override
    public void close() {
      it.close();
    }
  }
}
