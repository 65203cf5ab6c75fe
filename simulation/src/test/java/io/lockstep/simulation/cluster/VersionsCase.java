package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubRow;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** An image on a simulated cluster that goes through snapshots. */
final class VersionsCase implements AutoCloseable {
  static final int BLOCK = Limits.BLOCK_BYTES;
  static final int SIZE = 2 << 20;

  final SizeCase it;
  final StorageNode node;
  private final StringBuilder expected = new StringBuilder("x".repeat(SIZE));
  private final Random random = new Random(1);
  private int versions;

  VersionsCase(int replicas, Variants variants) {
    it = new SizeCase(1, replicas, variants);
    node = it.cluster.storages().get(0);
    it.first.run(file -> file.append(expected.toString()).fsync());
    it.pass(3);
  }

  /** Makes a snapshot, and then overwrites so many blocks, but never the first. */
  void addVersion(int blocks) {
    versions++;
    order(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder().setVolume("volume").setName("s" + versions)));
    it.first.run(file -> {
      for (int i = 0; i < blocks; i++) {
        int offset = random.nextInt(1, SIZE / BLOCK) * BLOCK;
        String text = "version " + versions;
        expected.replace(offset, offset + text.length(), text);
        file.write(offset, text);
      }
      file.fsync();
    });
  }

  void deleteSnapshot(int version) {
    order(
        Request.newBuilder()
            .setDeleteSnapshot(
                DeleteSnapshot.newBuilder().setVolume("volume").setName("s" + version)));
  }

  void order(Request.Builder request) {
    CompletableFuture<Reply> answer = it.order(request);
    it.cluster.await("an answer", 30, answer::isDone);
    assertThat(Replies.isOk(answer.join())).as(answer.join().getMessage()).isTrue();
  }

  void assertContent() {
    it.second.run(file ->
        assertThat(new String(file.read(0, SIZE), UTF_8).contentEquals(expected))
            .as("the image has its bytes")
            .isTrue());
  }

  /** The files of layers on the first daemon, the oldest first. */
  List<Path> layers() {
    try (Stream<Path> all = Files.walk(node.disk().root())) {
      return all.filter(file -> file.toString().contains("/layers/") && Files.isRegularFile(file))
          .sorted()
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  long compactedBytes() {
    return node.daemon().counters().get("compacted_bytes");
  }

  /** Scrubs the first daemon. */
  ScrubRow scrub() {
    return new Convergence(it.cluster).scrub(node).get(0);
  }

  ScrubRow scrubRow() {
    long set = it.object().set();
    return node.daemon().report().replicas().stream()
        .filter(each -> each.row().getSet() == set)
        .findAny()
        .orElseThrow()
        .row()
        .getScrub();
  }

  @Override
  public void close() {
    it.close();
  }
}
