package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.CloneObject;
import io.lockstep.wire.message.CopyObjects;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SettleObject;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how members keep the bytes of an object under another number, for a snapshot (P16). */
class ObjectCopyTest extends StorageCase {
  private static final int MIB = 1 << 20;
  private static final long FILE = 1;
  private static final long KEPT = 2;

  private static Request.Builder copy(TestCluster cluster, Token token, int source) {
    Request.Builder request = settle(cluster, KEPT, token, source);
    request.getSettleObjectBuilder().setFromInode(FILE);
    return request;
  }

  private static CopyObjects.Builder smallCopies(TestCluster cluster) {
    long epoch = cluster.config().getEpoch();
    return CopyObjects.newBuilder()
        .setSet(TestCluster.SET)
        .setEpoch(epoch)
        .setFromSet(TestCluster.SET)
        .setFromEpoch(epoch)
        .setToken(Convert.message(NEXT));
  }

  private static List<Long> failuresOf(TestCluster cluster, CopyObjects.Builder copies)
      throws Exception {
    Reply reply = ok(cluster.call(1, Request.newBuilder().setCopyObjects(copies))).reply();
    return reply.getSyncObjects().getFailuresList().stream().map(each -> each.getInode()).toList();
  }

  @Test
  void oneCallCopiesAllSmallObjectsThatItCan() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      byte[] sparse = new byte[50_000];
      sparse[20_000] = 1;
      List<byte[]> sources =
          List.of(filled(1, 100), filled(2, 100_000), sparse, new byte[9], filled(3, 300_000));
      CopyObjects.Builder copies = smallCopies(cluster);
      for (int i = 0; i < sources.size(); i++) {
        cluster.writeAll(10 + i, LEASE, 1, 0, sources.get(i));
        cluster.clearAll(10 + i, LEASE, 1);
        copies.addItemsBuilder().setFrom(10 + i).setTo(20 + i).setSize(sources.get(i).length);
      }
      ok(cluster.call(1, delete(cluster, 27, NEXT)));
      copies.addItemsBuilder().setFrom(10).setTo(25).setSize(99);
      copies.addItemsBuilder().setFrom(9).setTo(26).setSize(100);
      copies.addItemsBuilder().setFrom(10).setTo(27).setSize(100);

      assertThat(failuresOf(cluster, copies))
          .as("too large, of another size, without a source, deleted")
          .containsExactly(24L, 25L, 26L, 27L);
      assertThat(cluster.marks(1, 0).getObjectsList()).isEmpty();
      for (int i = 0; i < 4; i++) {
        assertThat(ok(cluster.read(1, 20 + i, 0, MIB)).bytes()).isEqualTo(sources.get(i));
      }
      assertThat(cluster.stat(1, 22).getAllocated()).as("zeros are holes").isLessThan(20_000);
      assertThat(failuresOf(cluster, copies)).as("a repeat").hasSize(copies.getItemsCount());
    }
  }

  @Test
  void memberInStepCopiesItsOwnObject() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 100_000));
      cluster.clearAll(FILE, LEASE, 1);
      // A member can copy without its address, because it asks nobody.
      Request.Builder request = copy(cluster, NEXT, 1);
      request.getSettleObjectBuilder().clearSourceAddress();
      ObjectState kept = ok(cluster.call(1, request)).reply().getObjectState();
      assertThat(kept.getInode()).isEqualTo(KEPT);
      assertThat(kept.getSize()).isEqualTo(100_000);
      assertThat(Convert.token(kept.getNewestToken())).isEqualTo(NEXT);
      assertThat(kept.getHalfRepaired()).isFalse();
      assertThat(ok(cluster.read(1, KEPT, 0, 100_000)).bytes()).isEqualTo(filled(1, 100_000));
      assertThat(cluster.marks(1, 0).getObjectsList()).isEmpty();

      cluster.writeAll(FILE, new Token(5, 3), 1, 0, filled(2, 100_000));
      assertThat(ok(cluster.read(1, KEPT, 0, 100_000)).bytes()).isEqualTo(filled(1, 100_000));
    }
  }

  /** Its own object is not complete yet. */
  @Test
  void memberThatIsBeingHealedCopiesFromOneInStep() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 50_000));
      cluster.stopDaemon(3);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.writeAll(FILE, LEASE, 2, 0, filled(2, 60_000));
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      ok(cluster.call(1, copy(cluster, NEXT, 1)));
      ok(cluster.call(3, copy(cluster, NEXT, 1)));
      assertThat(cluster.content(3, KEPT)).isEqualTo(filled(2, 60_000));
      assertThat(cluster.content(1, KEPT)).isEqualTo(filled(2, 60_000));
      assertThat(cluster.content(3, FILE)).isEqualTo(filled(1, 50_000));
    }
  }

  @Test
  void memberThatIsAwayGetsAMarkAboutTheCopy() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 5_000));
      cluster.clearAll(FILE, LEASE, 1);
      cluster.stopDaemon(3);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      for (int member : List.of(1, 2)) {
        ok(cluster.call(member, copy(cluster, NEXT, member)));
        assertThat(cluster.marks(member, 3).getObjectsList())
            .extracting(ObjectState::getInode)
            .containsExactly(KEPT);
      }
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      assertThat(cluster.content(3, KEPT)).isEqualTo(filled(1, 5_000));
    }
  }

  /** A new run may have lost bytes of the object, and would keep what is left (P3). */
  @Test
  void memberThatHasRestartedCopiesNothingBeforeTheLogNamesItsNewRun() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 100));
      cluster.stopDaemon(2);
      cluster.startDaemon(2);
      assertThat(cluster.call(2, copy(cluster, NEXT, 2)).code()).isEqualTo(ErrorCode.BUSY);
      assertThat(cluster.stat(2, KEPT).getExists()).isFalse();
    }
  }

  @Test
  void largeObjectIsCopiedRangeByRange() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      for (int part = 0; part < 9; part++) {
        cluster.writeAll(FILE, LEASE, 1, (long) part * MIB, filled(part + 1, MIB));
      }
      Request.Builder first = copy(cluster, NEXT, 1);
      first.getSettleObjectBuilder().setLength(4 * MIB);
      assertThat(ok(cluster.call(1, first)).reply().getObjectState().getSize()).isEqualTo(9 * MIB);
      assertThat(cluster.read(1, KEPT, 4 * MIB - 1, 2).bytes()).isEqualTo(new byte[] {4, 0});
      Request.Builder rest = copy(cluster, NEXT, 1);
      rest.getSettleObjectBuilder().setOffset(4 * MIB);
      ok(cluster.call(1, rest));
      assertThat(cluster.content(1, KEPT)).isEqualTo(cluster.content(1, FILE));
    }
  }

  /** The copy must not become an empty object. */
  @Test
  void cloneFromAReplicaThatIsNotHereIsRefused() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      SettleObject copy = copy(cluster, NEXT, 1).getSettleObject();
      CloneObject.Builder clone =
          CloneObject.newBuilder().setCopy(copy).setFromSet(copy.getSet() + 1);
      assertThat(cluster.call(1, Request.newBuilder().setCloneObject(clone)).code())
          .isEqualTo(ErrorCode.NO_REPLICA);
    }
  }

  @Test
  void oldCopyingEndsWhereANewerTryHasBegun() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 100));
      ok(cluster.call(1, copy(cluster, new Token(5, 3), 1)));
      assertThat(cluster.call(1, copy(cluster, NEXT, 1)).code()).isEqualTo(ErrorCode.STALE_TOKEN);
    }
  }

  @Test
  void copyIsNotDeletedWithTheObjectThatItIsMadeOf() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 100));
      ok(cluster.call(1, copy(cluster, NEXT, 1)));
      ok(cluster.call(1, delete(cluster, FILE, NEXT)));
      assertThat(cluster.call(1, copy(cluster, new Token(5, 3), 1)).code())
          .isEqualTo(ErrorCode.OBJECT_DELETED);
      assertThat(cluster.content(1, KEPT)).isEqualTo(filled(1, 100));
    }
  }
}
