package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.server.TestCluster.Answer;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.WrittenRanges;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.ForgetTombstones;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SettleObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how the members of a set settle, heal and delete objects. */
class StorageProtocolTest extends StorageCase {
  @Test
  void membersSettleAfterTheirClientDied() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 100_000));
      cluster.clearAll(1, LEASE, 1);
      // The client dies in the middle of two writes.
      ok(cluster.call(1, cluster.write(1, LEASE, 2, 10), Payload.of(filled(2, 50_000))));
      ok(cluster.call(2, cluster.write(1, LEASE, 2, 90_000), Payload.of(filled(3, 50_000))));
      for (int member = 1; member <= 3; member++) {
        ObjectState state = ok(cluster.seal(member, 1, NEXT)).reply().getObjectState();
        assertThat(Convert.token(state.getNewestToken())).isEqualTo(NEXT);
        assertThat(state.getDirty()).isEqualTo(member != 3);
      }
      for (int member : List.of(1, 3)) {
        ObjectState state =
            ok(cluster.call(member, settle(cluster, 1, NEXT, 2))).reply().getObjectState();
        assertThat(state.getSize()).isEqualTo(140_000);
      }
      assertThat(cluster.content(1, 1)).isEqualTo(cluster.content(2, 1));
      assertThat(cluster.isEqual(1, 3, 1)).isTrue();
      for (int member = 1; member <= 3; member++) {
        ok(cluster.clear(member, 1, LEASE, 2));
        assertThat(cluster.marks(member, 0).getObjectsList()).isEmpty();
        assertThat(ok(cluster.read(member, 1, 89_999, 2)).bytes()).isEqualTo(new byte[] {1, 3});
        assertThat(cluster.daemon(member).counters().get("corrupt_blocks")).isZero();
      }
    }
  }

  private static Request.Builder scattered(TestCluster cluster, Range... ranges) {
    ObjectContext context = cluster.write(1, LEASE, 1, 0).getWriteObject().getContext();
    return Request.newBuilder()
        .setWriteObject(WrittenRanges.message(List.of(ranges)).setContext(context));
  }

  @Test
  void extentsOfOneWriteGoToTheirPlacesUnlessOneIsWrong() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      Payload bytes = Payload.of(new byte[] {1, 2, 3});
      Range first = new Range(1, 3);
      Range tooLong = new Range(5, 7);
      Range tooFar = new Range(Limits.FILE_BYTES_MAX, Limits.FILE_BYTES_MAX + 1);
      assertThat(cluster.call(1, scattered(cluster, first, tooLong), bytes).code())
          .isEqualTo(ErrorCode.BAD_REQUEST);
      assertThat(cluster.call(1, scattered(cluster, first, tooFar), bytes).code())
          .isEqualTo(ErrorCode.FILE_TOO_BIG);
      assertThat(ok(cluster.read(1, 1, 0, 10)).bytes()).isEmpty();

      ok(cluster.call(1, scattered(cluster, first, new Range(5, 6)), bytes));
      assertThat(ok(cluster.read(1, 1, 0, 10)).bytes()).isEqualTo(new byte[] {0, 1, 2, 0, 0, 3});
    }
  }

  @Test
  void settlingEndsWhereANewerHolderHasBegunToWrite() throws Exception {
    Token newer = new Token(5, 3);
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 10_000));
      ok(cluster.seal(1, 1, NEXT));
      ok(cluster.seal(2, 1, NEXT));
      // The object is settled while a new holder gets the lease: his first write has reached the
      // source only.
      ok(cluster.call(2, cluster.write(1, newer, 1, 0), Payload.of(filled(4, 100))));
      assertThat(cluster.call(1, settle(cluster, 1, NEXT, 2)).code())
          .isEqualTo(ErrorCode.STALE_TOKEN);
      assertThat(ok(cluster.read(1, 1, 0, 1)).bytes()).isEqualTo(new byte[] {1});
      ok(cluster.call(1, cluster.write(1, newer, 1, 0), Payload.of(filled(4, 100))));
      assertThat(cluster.call(1, settle(cluster, 1, NEXT, 3)).code())
          .isEqualTo(ErrorCode.STALE_TOKEN);
      assertThat(ok(cluster.read(1, 1, 0, 1)).bytes()).isEqualTo(new byte[] {4});
    }
  }

  /** A new run may have lost writes, and the master would take its copy for a whole one. */
  @Test
  void memberThatHasRestartedIsNotSealedBeforeTheLogNamesItsNewRun() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 100));
      cluster.stopDaemon(2);
      cluster.startDaemon(2);
      assertThat(cluster.seal(2, 1, NEXT).code()).isEqualTo(ErrorCode.BUSY);
      cluster.become(2, MemberMode.WO);
      ok(cluster.seal(2, 1, NEXT));
    }
  }

  @Test
  void settlingFromAMemberThatDoesNotAnswerFailsAndLeavesTheMark() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 100));
      cluster.stopDaemon(2);
      Answer answer = cluster.call(1, settle(cluster, 1, NEXT, 2));
      assertThat(answer.code()).isEqualTo(ErrorCode.DISCONNECTED);
      ok(cluster.call(1, settle(cluster, 1, NEXT, 3)));
      assertThat(cluster.isEqual(1, 3, 1)).isTrue();
    }
  }

  /** Else it would take the bytes of one that may be out of step. */
  @Test
  void settlingTakesNothingFromADaemonThatHasTheAddressOfItsSourceByNow() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 100));
      SettleObject moved =
          settle(cluster, 1, NEXT, 2).getSettleObject().toBuilder()
              .setSourceAddress(TestCluster.address(3))
              .build();
      Answer answer = cluster.call(1, Request.newBuilder().setSettleObject(moved));
      assertThat(answer.code()).isEqualTo(ErrorCode.DISCONNECTED);
    }
  }

  @Test
  void copyThatSettlingLeftHalfWayIsNoneToReadUntilItIsKept() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 10_000));
      cluster.clearAll(1, LEASE, 1);
      ok(cluster.call(2, cluster.write(1, LEASE, 2, 0), Payload.of(filled(2, 10_000))));
      Path source =
          cluster.directory(2).resolve("replicas/0000000000000007/objects/01/0000000000000001.0");
      byte[] bytes = Files.readAllBytes(source);
      bytes[5000] ^= 1;
      Files.write(source, bytes);
      assertThat(cluster.call(1, settle(cluster, 1, NEXT, 2)).code()).isEqualTo(ErrorCode.CORRUPT);
      assertThat(cluster.read(1, 1, 0, 1).code()).isEqualTo(ErrorCode.CORRUPT);
      ObjectState half = cluster.marks(1, 0).getObjects(0);
      assertThat(half.getHalfRepaired()).isTrue();
      assertThat(half.getDirty()).as("the mark of its source").isTrue();

      // The source is gone. Either copy will do, because both had everything that was fsynced.
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      cluster.become(1, MemberMode.RW);
      ObjectState kept = ok(cluster.call(1, settle(cluster, 1, NEXT, 1))).reply().getObjectState();
      assertThat(kept.getHalfRepaired()).isFalse();
      assertThat(kept.getSize()).isEqualTo(10_000);
      assertThat(cluster.marks(1, 0).getObjects(0).getHalfRepaired()).isFalse();
      assertThat(ok(cluster.read(1, 1, 0, 10_000)).bytes()).hasSize(10_000);
      assertThat(cluster.daemon(1).counters().get("corrupt_blocks")).isZero();
    }
  }

  @Test
  void deadObjectLeavesATombstoneUntilItIsForgotten() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 10_000));
      for (int member = 1; member <= 3; member++) {
        ok(cluster.call(member, delete(cluster, 1, NEXT)));
        ok(cluster.call(member, delete(cluster, 1, NEXT)));
      }
      assertThat(cluster.stat(1, 1).getTombstone()).isTrue();
      assertThat(cluster.stat(1, 1).getExists()).isFalse();
      assertThat(cluster.marks(1, 0).getObjectsList()).isEmpty();
      Answer late =
          cluster.call(1, cluster.write(1, new Token(9, 9), 1, 0), Payload.of(filled(1, 1)));
      assertThat(late.code()).isEqualTo(ErrorCode.OBJECT_DELETED);
      assertThat(cluster.read(1, 1, 0, 1).code()).isEqualTo(ErrorCode.OBJECT_DELETED);
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(cluster.stat(1, 1).getTombstone()).isTrue();
      ok(cluster.call(1, forget(1)));
      ok(cluster.call(2, forget(1)));
      var later = cluster.write(1, new Token(9, 9), 1, 0);
      assertThat(cluster.call(2, later, Payload.of(filled(1, 1))).code())
          .as("what is late does not bring it back")
          .isEqualTo(ErrorCode.OBJECT_DELETED);
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(cluster.stat(1, 1).getTombstone()).isFalse();
      try (Stream<Path> files = Files.walk(cluster.directory(1).resolve("replicas"))) {
        assertThat(files.filter(f -> f.toString().endsWith(".0"))).isEmpty();
      }
    }
  }

  /**
   * The object is forgotten after heal has listed it, and before heal takes its first step on it.
   */
  @Test
  void objectThatIsForgottenDuringAHealGetsNoMarkFromIt() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 10_000));
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      CompletableFuture<Void> looked = new CompletableFuture<>();
      CompletableFuture<Void> forgotten = new CompletableFuture<>();
      cluster
          .peers()
          .holdReplies(request -> {
            if (!request.hasStatObject()) {
              return null;
            }
            looked.complete(null);
            return forgotten;
          });
      cluster.adopt(true, 3);
      Await.result(looked);
      for (int member = 1; member <= 3; member++) {
        ok(cluster.call(member, delete(cluster, 1, NEXT)));
        ok(cluster.call(member, forget(1)));
      }
      forgotten.complete(null);
      cluster.awaitHealed();
      for (int member = 1; member <= 3; member++) {
        assertThat(cluster.marks(member, 0).getObjectsList()).as("member %d", member).isEmpty();
      }
    }
  }

  private static Request.Builder forget(long inode) {
    return Request.newBuilder()
        .setForgetTombstones(ForgetTombstones.newBuilder().setSet(SET).addInodes(inode));
  }

  @Test
  void closedSetOnlyListsItsMarks() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 5000));
      for (int member = 1; member <= 3; member++) {
        cluster.stopDaemon(member);
      }
      for (int member = 1; member <= 3; member++) {
        cluster.startDaemon(member);
      }
      cluster.setOpen(false);
      cluster.adopt(false, 1, 2, 3);
      assertThat(cluster.read(1, 1, 0, 1).code()).isEqualTo(ErrorCode.SET_CLOSED);
      Answer write = cluster.call(1, cluster.write(1, LEASE, 1, 0), Payload.of(filled(1, 1)));
      assertThat(write.code()).isEqualTo(ErrorCode.SET_CLOSED);
      for (int member = 1; member <= 3; member++) {
        assertThat(cluster.marks(member, 0).getObjectsList()).hasSize(1);
      }
      assertThat(cluster.seal(1, 1, NEXT).code()).isEqualTo(ErrorCode.SET_CLOSED);
      for (int member = 1; member <= 3; member++) {
        cluster.become(member, MemberMode.RW);
      }
      cluster.setOpen(true);
      cluster.adopt(false, 1, 2, 3);
      assertThat(ok(cluster.read(3, 1, 0, 5000)).bytes()).isEqualTo(filled(1, 5000));
    }
  }

  @Test
  void lateWriteOfAFencedHolderAtAReturningMemberIsHealedAway() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 20_000));
      cluster.clearAll(1, LEASE, 1);
      cluster.stopDaemon(3);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      // Member 3 does not receive the seal, and no member has a dirty mark.
      ok(cluster.seal(1, 1, NEXT));
      ok(cluster.seal(2, 1, NEXT));
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      var late = cluster.write(1, LEASE, 1, 5000);
      assertThat(cluster.call(1, late, Payload.of(filled(9, 50))).code())
          .isEqualTo(ErrorCode.STALE_TOKEN);
      ok(cluster.call(3, late, Payload.of(filled(9, 50))));
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      assertThat(cluster.isEqual(1, 3, 1)).isTrue();
      cluster.adopt(false, 3);
      assertThat(cluster.marks(3, 3).getObjectsList()).isEmpty();
      assertThat(cluster.call(3, cluster.write(1, LEASE, 1, 0), Payload.of(filled(9, 5))).code())
          .isEqualTo(ErrorCode.STALE_TOKEN);
    }
  }

  /** Settling is tried again after member 3 has failed, and the others know the seal already. */
  @Test
  void memberThatFailsBetweenTwoTriesOfASealIsFencedWhenItReturns() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 20_000));
      cluster.clearAll(1, LEASE, 1);
      ok(cluster.seal(1, 1, NEXT));
      ok(cluster.seal(2, 1, NEXT));
      cluster.stopDaemon(3);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      ok(cluster.seal(1, 1, NEXT));
      ok(cluster.seal(2, 1, NEXT));
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      cluster.adopt(false, 3);
      assertThat(cluster.call(3, cluster.write(1, LEASE, 1, 0), Payload.of(filled(9, 5))).code())
          .isEqualTo(ErrorCode.STALE_TOKEN);
    }
  }

  /**
   * The returning member gets the clear of the cycle that it missed before it gets the source's
   * mark, and gets it only once.
   */
  @Test
  void dirtyMarkOfACycleBeforeTheOneThatWasMissedGoesWithTheHeal() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 20_000));
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.writeAll(1, LEASE, 2, 0, filled(2, 20_000));
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      ok(cluster.clear(3, 1, LEASE, 2));
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      cluster.adopt(false, 1, 2, 3);
      ok(cluster.clear(1, 1, LEASE, 2));
      ok(cluster.clear(2, 1, LEASE, 2));
      for (int member = 1; member <= 3; member++) {
        assertThat(cluster.marks(member, 3).getObjectsList()).as("member %d", member).isEmpty();
      }
    }
  }

  @Test
  @Tag("long")
  void marksOfAReturningMemberAboutOneThatWasHealedMeanwhileGo() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.stopDaemon(2);
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1, 3);
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 20_000));
      cluster.clearAll(1, LEASE, 1);
      cluster.stopDaemon(1);
      cluster.become(1, MemberMode.ERR);
      cluster.startDaemon(2);
      cluster.become(2, MemberMode.WO);
      cluster.adopt(false, 2, 3);
      cluster.adopt(true, 2);
      cluster.awaitHealed();
      assertThat(cluster.marks(3, 2).getObjectsList()).isEmpty();

      cluster.startDaemon(1);
      cluster.become(1, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      assertThat(cluster.marks(1, 2).getObjectsList()).hasSize(1);
      cluster.become(1, MemberMode.RW);
      cluster.adopt(false, 1, 2, 3);
      Await.until("the mark goes", () -> cluster.marks(1, 2).getObjectsCount() == 0);
    }
  }

  @Test
  void deletedWhileAMemberWasAwayIsDeletedThereToo() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 20_000));
      cluster.stopDaemon(3);
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      ok(cluster.call(1, delete(cluster, 1, NEXT)));
      ok(cluster.call(2, delete(cluster, 1, NEXT)));
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      assertThat(cluster.stat(3, 1).getTombstone()).isTrue();
      assertThat(cluster.stat(3, 1).getExists()).isFalse();
    }
  }

  @Test
  @Tag("long")
  void replicaMadeAnewIsHealedWhole() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      for (int inode = 1; inode <= 20; inode++) {
        cluster.writeAll(inode, LEASE, 1, 0, filled(inode, 5000));
        cluster.clearAll(inode, LEASE, 1);
      }
      ok(
          cluster.call(
              3, Request.newBuilder().setDeleteReplica(DeleteReplica.newBuilder().setSet(SET))));
      assertThat(cluster.read(3, 1, 0, 1).code()).isEqualTo(ErrorCode.NO_REPLICA);
      cluster.become(3, MemberMode.WO);
      ok(
          cluster.call(
              3,
              Request.newBuilder()
                  .setEnsureReplica(
                      EnsureReplica.newBuilder()
                          .setSet(SET)
                          .setVolume(1)
                          .setConfig(cluster.config()))));
      cluster.adopt(false, 1, 2);
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      for (int inode = 1; inode <= 20; inode++) {
        assertThat(cluster.isEqual(1, 3, inode)).as("inode %d", inode).isTrue();
      }
    }
  }
}
