package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubSizes;
import io.lockstep.wire.message.WrongSizeRow;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The leader finds the files whose size is not the length of their objects, and no others. */
class SizeScrubTest extends ReadersCase {
  private long set;

  @BeforeEach
  void startCluster() {
    start();
    set = status().getVolumes(0).getSets(0).getSet();
  }

  private Reply ask(String address, Request.Builder request) {
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    cluster.ask(address, request.build(), each -> reply.complete(each));
    cluster.await("an answer", 10, reply::isDone);
    assertThat(reply.join().getCode()).as(reply.join().getMessage()).isZero();
    return reply.join();
  }

  private Reply ask(Request.Builder request) {
    return ask(cluster.masters().leaderAddress(), request);
  }

  private ClusterStatusReply status() {
    return ask(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()))
        .getClusterStatus();
  }

  private List<Long> found() {
    return status().getWrongSizesList().stream().map(WrongSizeRow::getInode).toList();
  }

  private List<Long> scrub() {
    ScrubSizes.Builder page = ScrubSizes.newBuilder().setSet(set);
    do {
      page.setCursor(ask(Request.newBuilder().setScrubSizes(page)).getScrubSizes().getCursor());
    } while (page.getCursor() != 0);
    return found();
  }

  /** Ends the writer's lease, and logs a size as a late report of version 0.2 did. */
  private long resize(long inode, long size) {
    on(reader, () -> cat(inode));
    pass(2);
    report(inode, size);
    return inode;
  }

  private void report(long inode, long size) {
    Attributes file =
        ask(Request.newBuilder().setGetAttributes(GetAttributes.newBuilder().setInode(inode)))
            .getAttributes()
            .getAttributes();
    Request.Builder open = Request.newBuilder();
    open.getOpenSessionBuilder().setVolume("volume").setVersion(Build.current("test").text());
    Request.Builder report =
        Request.newBuilder().setSession(ask(open).getSession().getSession()).setSequence(1);
    report
        .getRefreshInodesBuilder()
        .addUpdatesBuilder()
        .setInode(inode)
        .setToken(file.getSizeToken())
        .setSize(size);
    ask(report);
  }

  @Test
  void findsShortLongAndAbsentObjectsOnAllPages() {
    long first = resize(write(writer, root, "first", "12345"), 0);
    for (int i = 0; i < 140; i++) {
      write(writer, root, "file" + i, i % 20 == 0 ? "x" : "");
    }
    long absent = resize(write(writer, root, "absent", ""), 7);
    long last = resize(write(writer, root, "last", "12345"), 9);
    assertThat(scrub()).containsExactlyInAnyOrder(first, absent, last);

    report(last, 5);
    assertThat(found()).containsExactlyInAnyOrder(first, absent);
  }

  @Test
  void looksOnceByItselfAndAgainAfterEachScrub() {
    long early = resize(write(writer, root, "early", "12345"), 2);
    pass(62);
    long late = resize(write(writer, root, "late", "12345"), 2);
    pass(3);
    assertThat(found()).containsExactly(early);

    Request.Builder scrub =
        Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(true));
    status().getDaemonsList().forEach(daemon -> ask(daemon.getAddress(), scrub));
    pass(4);
    assertThat(found()).containsExactlyInAnyOrder(early, late);
  }

  @Test
  void sparseFileThatIsBeingWrittenRaisesNoAlarm() {
    long inode = write(writer, root, "log", "x");
    long handle = on(writer, () -> writer.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE));
    for (int round = 1; round <= 3; round++) {
      long offset = round * 100_000L;
      on(
          writer,
          () -> {
            writer.vfs().files().write(handle, offset, ByteBuffer.allocate(10), false);
            return true;
          });
      // The writer now reports a size that counts its buffer.
      ask(Request.newBuilder().setGetAttributes(GetAttributes.newBuilder().setInode(inode)));
      for (int step = 0; step < 40; step++) {
        assertThat(scrub()).isEmpty();
        pass(0.2);
      }
    }
    on(reader, () -> cat(inode));
    assertThat(scrub()).isEmpty();
  }
}
