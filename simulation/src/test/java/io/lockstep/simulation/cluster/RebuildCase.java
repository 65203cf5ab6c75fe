package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.SetConfig;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.HashObjectReply;
import io.lockstep.wire.message.ListMoves;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.UnfitRebuild;
import io.lockstep.wire.message.VolumeRow;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A simulated cluster with an image on three of its daemons. All blocks have the checksum of zeros,
 * so checksums tell no versions apart. Confined to the thread of the simulation.
 */
final class RebuildCase implements AutoCloseable {
  static final int BLOCKS = 256;
  static final long IMAGE_BYTES = (long) BLOCKS * Limits.BLOCK_BYTES;

  /** The polynomial of CRC32C. Adding it anywhere leaves a checksum as it is. */
  private static final byte[] POLYNOMIAL = {(byte) 0xf1, 0x76, (byte) 0xec, 0x05, 0x01};

  final Delays delays = new Delays();
  final SizeCase it;

  /** The member that a test drains or stops. */
  final StorageNode third;

  private final StorageNode first;
  final List<StorageNode> spares;
  private int written;
  private int snapshots;

  RebuildCase(int spareCount) {
    Variants variants = Variants.production().withPeers((role, peers) -> delays.delaying(peers));
    it = new SizeCase(1, 3 + spareCount, 3, variants);
    List<StorageNode> members = it.cluster.members(config());
    third = members.get(2);
    first = members.get(0);
    spares = it.cluster.storages().stream().filter(node -> !members.contains(node)).toList();
    write(0, BLOCKS);
    it.pass(3);
  }

  SetConfig config() {
    return it.cluster.masters().config();
  }

  long image() {
    return it.first.inode();
  }

  void write(int block, int count) {
    startWrite(block, count);
    assertThat(it.first.await().isOk()).isTrue();
  }

  void startWrite(int block, int count) {
    ByteBuffer bytes = ByteBuffer.allocate(count * Limits.BLOCK_BYTES);
    for (int i = 0; i < count; i++) {
      bytes.put(i * Limits.BLOCK_BYTES + ++written, POLYNOMIAL);
    }
    it.first.start(
        file -> file.files().write(file.handle(), (long) block * Limits.BLOCK_BYTES, bytes, true));
  }

  void snapshot() {
    CreateSnapshot.Builder create =
        CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s" + ++snapshots);
    order(Request.newBuilder().setCreateSnapshot(create));
  }

  /** Each differs from the one before in one block. */
  void addVersions(int count) {
    for (int i = 0; i < count; i++) {
      snapshot();
      write(7 * snapshots, 1);
    }
  }

  /** Of the newest snapshot. */
  void addClones(int count) {
    for (int i = 1; i <= count; i++) {
      CloneSnapshot.Builder clone =
          CloneSnapshot.newBuilder()
              .setVolume(Cluster.VOLUME)
              .setName("s" + snapshots)
              .setNewVolume("clone" + i)
              .setRequestId(i);
      order(Request.newBuilder().setCloneSnapshot(clone));
      it.pass(1);
    }
    it.pass(3);
    assertThat(volumes()).hasSize(count + 1).allMatch(row -> row.getState().equals("LIVE"));
  }

  void drainThird() {
    RetireDaemon.Builder drain =
        RetireDaemon.newBuilder()
            .setDaemon(Convert.message(third.id()))
            .setRetirement(Retirement.getDefaultInstance());
    order(Request.newBuilder().setRetireDaemon(drain));
  }

  void awaitInStep(StorageNode node) {
    it.cluster.await("the heal", 60, () -> it.cluster.inStep(config()).contains(node));
  }

  void awaitDrained() {
    for (int second = 0; !third.daemon().report().replicas().isEmpty(); second++) {
      assertThat(second).as("the seconds of the drain").isLessThan(120);
      it.pass(1);
    }
  }

  long readBeside(StorageNode healing) {
    return it.cluster.storages().stream()
        .filter(node -> node != healing)
        .mapToLong(node -> node.disk().bytesRead())
        .sum();
  }

  static long healedBytes(StorageNode node) {
    return node.daemon().counters().get("healed_bytes");
  }

  /** Compares each object of each set on all its members. */
  void assertEqualCopies() {
    for (VolumeRow volume : volumes()) {
      SetConfigMessage set = volume.getSets(0);
      ListObjects.Builder list = ListObjects.newBuilder().setSet(set.getSet());
      Reply listed = ask(first.address(), Request.newBuilder().setListObjects(list));
      for (ObjectState object : listed.getListMarks().getObjectsList()) {
        HashObject.Builder hash =
            HashObject.newBuilder()
                .setSet(set.getSet())
                .setInode(object.getInode())
                .setBlocks(BLOCKS)
                .setVerified(true);
        List<Integer> copies = new ArrayList<>();
        for (MemberMessage member : set.getMembersList()) {
          HashObjectReply found =
              ask(member.getAddress(), Request.newBuilder().setHashObject(hash)).getHashObject();
          copies.add(found.getMixedCrcs().hashCode());
        }
        assertThat(copies).as("the copies of an object").containsOnly(copies.get(0));
      }
    }
  }

  List<UnfitRebuild> unfitRebuilds() {
    ListMoves.Builder forecast = ListMoves.newBuilder().setForecastsLosses(true);
    return order(Request.newBuilder().setListMoves(forecast)).getListMoves().getUnfitList();
  }

  private List<VolumeRow> volumes() {
    return order(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()))
        .getClusterStatus()
        .getVolumesList();
  }

  private Reply order(Request.Builder request) {
    return awaited(it.order(request));
  }

  private Reply ask(String address, Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    it.cluster.ask(address, request.build(), reply -> answer.complete(reply));
    return awaited(answer);
  }

  private Reply awaited(CompletableFuture<Reply> answer) {
    it.cluster.await("an answer", 20, answer::isDone);
    assertThat(Replies.isOk(answer.join())).as(answer.join().getMessage()).isTrue();
    return answer.join();
  }

  @Override
  public void close() {
    it.close();
  }
}
