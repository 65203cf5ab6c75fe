package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Request;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests writes to an object that its member has lost and that is not healed yet. The written bytes
 * stay, and the member is not blamed.
 */
@Timeout(600)
class LostObjectTest {
  private static final Token LEASE = new Token(5, 1);
  private static final ObjectKey OBJECT = new ObjectKey(TestCluster.SET, 1);
  private static final int SIZE = 20_000;
  private static final int WRITTEN_AT = 8192;
  private static final String FILE = "replicas/0000000000000007/objects/01/0000000000000001.0";

  @TempDir Path root;

  private static Payload filled(int value, int size) {
    return Payload.of(bytes(value, size));
  }

  private static byte[] bytes(int value, int size) {
    byte[] bytes = new byte[size];
    Arrays.fill(bytes, (byte) value);
    return bytes;
  }

  private static Request.Builder write(TestCluster cluster) {
    return cluster.write(OBJECT.inode(), LEASE, 2, WRITTEN_AT);
  }

  /** Lets member 3 return. Its heal does not begin yet. */
  private static void returns(TestCluster cluster) throws Exception {
    cluster.become(3, MemberMode.WO);
    cluster.adopt(false, 1, 2, 3);
  }

  /** Sends a write to member 3 only, heals that member, and then sends the write to the others. */
  private static void healBetweenTwoMembersOfAWrite(TestCluster cluster) throws Exception {
    ok(cluster.call(3, write(cluster), filled(7, 4096)));
    cluster.adopt(true, 3);
    cluster.awaitHealed();
    assertThat(cluster.stat(3, OBJECT.inode()).getHalfRepaired()).isFalse();
    cluster.adopt(false, 1, 2, 3);
    ok(cluster.call(1, write(cluster), filled(7, 4096)));
    ok(cluster.call(2, write(cluster), filled(7, 4096)));
    assertThat(cluster.isEqual(1, 3, OBJECT.inode())).isTrue();
    cluster.clearAll(OBJECT.inode(), LEASE, 2);
    assertThat(cluster.content(3, OBJECT.inode())).isEqualTo(cluster.content(1, OBJECT.inode()));
  }

  /** Marks the object as lost, as a failed sync in an earlier run does. */
  private void lose(TestCluster cluster) throws Exception {
    try (ReplicaDb db = new ReplicaDb(cluster.directory(3).resolve("db"));
        DbBatch batch = db.batch()) {
      Decision lost = MarkRules.DEFAULT.onSyncFailed(db.marks(OBJECT));
      batch.putMarks(OBJECT, ((Decision.Admit) lost).marks(), true);
      db.commit(batch);
    }
  }

  /** Puts a directory in place of member 3's file. Without a record, it would go to quarantine. */
  private static Path makeUnopenable(TestCluster cluster) throws Exception {
    cluster.stopDaemon(3);
    try (ReplicaDb db = new ReplicaDb(cluster.directory(3).resolve("db"));
        DbBatch batch = db.batch()) {
      Decision sealed = MarkRules.DEFAULT.onSeal(db.marks(OBJECT), new Token(1, 1), List.of(), 1);
      batch.putMarks(OBJECT, ((Decision.Admit) sealed).marks(), true);
      db.commit(batch);
    }
    Path directory = Files.createDirectory(cluster.directory(3).resolve(FILE));
    cluster.startDaemon(3);
    cluster.become(3, MemberMode.RW);
    cluster.adopt(false, 1, 2, 3);
    return directory;
  }

  @Test
  void whatWasWrittenAfterTheStartStaysThroughTheHeal() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(OBJECT.inode(), LEASE, 1, 0, bytes(1, SIZE));
      cluster.clearAll(OBJECT.inode(), LEASE, 1);
      cluster.stopDaemon(3);
      lose(cluster);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.startDaemon(3);
      returns(cluster);
      healBetweenTwoMembersOfAWrite(cluster);
    }
  }

  @Test
  void stoppedObjectTakesWritesAsSoonAsItsMemberHeals() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      Path inTheWay = makeUnopenable(cluster);
      ok(cluster.call(1, cluster.write(OBJECT.inode(), LEASE, 1, 0), filled(1, SIZE)));
      ok(cluster.call(2, cluster.write(OBJECT.inode(), LEASE, 1, 0), filled(1, SIZE)));
      assertThat(
              cluster.call(3, cluster.write(OBJECT.inode(), LEASE, 1, 0), filled(1, SIZE)).code())
          .isEqualTo(ErrorCode.IO_ERROR);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2, 3);
      cluster.writeAll(OBJECT.inode(), LEASE, 1, 0, bytes(1, SIZE));
      assertThat(inTheWay).isDirectory();
      returns(cluster);
      assertThat(ok(cluster.sync(3, OBJECT.inode())).reply().getSyncObjects().getFailuresList())
          .isEmpty();
      healBetweenTwoMembersOfAWrite(cluster);
      assertThat(cluster.directory(3).resolve("quarantine")).isDirectoryContaining("glob:**0001.0");
    }
  }

  /**
   * A member in step may be the only one that has the bytes, so it must not begin the object anew.
   */
  @Test
  void stoppedObjectOfAMemberInStepStaysStopped() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      Path inTheWay = makeUnopenable(cluster);
      for (int attempt = 0; attempt < 2; attempt++) {
        assertThat(cluster.call(3, write(cluster), filled(7, 4096)).code())
            .isEqualTo(ErrorCode.IO_ERROR);
      }
      assertThat(inTheWay).isDirectory();
    }
  }

  private static ErrorCode settle(TestCluster cluster, int source) throws Exception {
    return cluster
        .call(3, StorageCase.settle(cluster, OBJECT.inode(), StorageCase.NEXT, source))
        .code();
  }

  @Test
  void lostCopyInStepConfirmsNothingUntilItIsSettledAndKeepsItsHoles() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(OBJECT.inode(), LEASE, 1, 20 << 20, bytes(1, SIZE));
      long allocated = cluster.stat(3, OBJECT.inode()).getAllocated();
      cluster.stopDaemon(3);
      lose(cluster);
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.RW);
      cluster.adopt(false, 1, 2, 3);
      assertThat(cluster.call(3, write(cluster), filled(7, 4096)).code())
          .isEqualTo(ErrorCode.CORRUPT);
      assertThat(cluster.sync(3, OBJECT.inode()).reply().getSyncObjects().getFailuresList())
          .hasSize(1);
      assertThat(settle(cluster, 3)).isEqualTo(ErrorCode.OK);
      assertThat(cluster.stat(3, OBJECT.inode()).getAllocated()).isPositive().isEqualTo(allocated);
    }
  }
}
