package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.Damage;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Inline objects (P35) in a whole cluster, with the limits of production. */
class InlineScenesTest {
  private static final String TEXT = "the bytes of a saved file";
  private static final int LIFE_SECONDS = 12;

  @Test
  void rowOutlivesAFailedSyncOfItsDraft() {
    try (SizeCase it = saved(1)) {
      StorageNode node = it.cluster.storages().get(0);
      node.disk().failObjectSyncs(1);
      it.pass(2 * LIFE_SECONDS);
      assertThat(node.disk().failedSyncs()).isOne();
      it.cutPower();
      assertWrittenOut(it, node);
    }
  }

  @Test
  @Tag("long")
  void trustingAFailedDraftIsCaught() {
    Patch.of("io.lockstep.storage.server.disk.InlinePolicy", "onSyncFailed(e)", "onSynced(draft)")
        .assertCaughtBy(() -> new InlineScenesTest().rowOutlivesAFailedSyncOfItsDraft());
  }

  @Test
  void rowWaitsForRoomOnAFullDisk() {
    try (SizeCase it = saved(1)) {
      StorageNode node = it.cluster.storages().get(0);
      node.disk().capacity(0);
      it.pass(LIFE_SECONDS);
      assertThat(isInline(it, node)).isTrue();
      assertThat(it.second.content()).isEqualTo(TEXT);
      node.disk().makeRoom();
      it.pass(LIFE_SECONDS);
      assertWrittenOut(it, node);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"FLIPPED_BIT", "LOST_TAIL"})
  void damagedRowIsRestoredWithoutAReader(Damage kind) {
    try (SizeCase it = saved(2)) {
      StorageNode node = it.cluster.storages().get(0);
      it.pass(3);
      node.kill(false);
      assertThat(node.disk().damageRow(it.object(), kind)).isTrue();
      node.start();
      it.pass(LIFE_SECONDS);
      assertWrittenOut(it, node);
    }
  }

  @Test
  @Tag("long")
  void keepingTheRowOfARestoredFileIsCaught() {
    Patch.of("io.lockstep.storage.store.ObjectBacking", "removeMap(); removeRow();", "removeMap();")
        .assertCaughtBy(
            () -> new InlineScenesTest().damagedRowIsRestoredWithoutAReader(Damage.FLIPPED_BIT));
  }

  @Test
  void healReplacesADamagedRowThatHasMissedAnAppend() {
    try (SizeCase it = saved(3)) {
      StorageNode node = it.cluster.storages().get(0);
      it.pass(3);
      node.kill(false);
      assertThat(node.disk().damageRow(it.object(), Damage.FLIPPED_BIT)).isTrue();
      it.first.run(file -> file.append("more").fsync());
      node.start();
      it.pass(LIFE_SECONDS);
      assertThat(it.cluster.inStep(it.cluster.masters().config())).hasSize(3);
      assertThat(node.disk().peek(node.disk().file(it.object()), 100))
          .asString(UTF_8)
          .isEqualTo(TEXT + "more");
    }
  }

  /** Only the members know the size, and settling must not take it from the damaged one. */
  @ParameterizedTest
  @CsvSource({
    "3,0,FLIPPED_BIT,true",
    "3,0,FLIPPED_BIT,false",
    "2,1,FLIPPED_BIT,false",
    "2,0,LOST_TAIL,true"
  })
  void damagedRowUnderAMarkLosesNothing(int replicas, int member, Damage kind, boolean blackout) {
    try (SizeCase it = saved(replicas)) {
      StorageNode node = it.cluster.storages().get(member);
      it.first.mount.host().crash();
      assertThat(node.disk().damageRow(it.object(), kind)).isTrue();
      if (blackout) {
        it.cutPower();
        it.restorePower();
      }
      it.pass(3 * LIFE_SECONDS);
      assertThat(it.second.content()).isEqualTo(TEXT);
      assertWrittenOut(it, node);
      it.second.run(file -> file.append("more").fsync());
    }
  }

  /** With several members, the file waits: one that did not answer could have a good copy. */
  @ParameterizedTest
  @CsvSource({"1,CORRUPT", "3,TIMED_OUT"})
  void rowThatIsDamagedEverywhereFailsOnlyItsFile(int replicas, ErrorCode expected) {
    try (SizeCase it = saved(replicas)) {
      it.first.mount.host().crash();
      assertThat(it.cluster.storages())
          .allMatch(node -> node.disk().damageRow(it.object(), Damage.FLIPPED_BIT));
      it.pass(5 * LIFE_SECONDS);

      assertThat(it.cluster.masters().config().members())
          .allMatch(member -> member.mode() == MemberMode.RW);
      it.second.start(file -> file.read(0, 100));
      assertThat(it.second.await()).isEqualTo(expected);
    }
  }

  @Test
  @Tag("long")
  void blamingMembersForARowThatNoneHasIsCaught() {
    Patch.of(
            "io.lockstep.storage.server.objects.ObjectReset",
            "ErrorCode.BUSY",
            "ErrorCode.IO_ERROR")
        .assertCaughtBy(() ->
            new InlineScenesTest()
                .rowThatIsDamagedEverywhereFailsOnlyItsFile(3, ErrorCode.TIMED_OUT));
  }

  /** So answers a member whose log was cut before the row's birth. */
  @Test
  void forgottenRowIsNoHole() {
    Variants forgetful =
        Variants.production()
            .withPeers((role, peers) -> address -> withoutBytes(peers.peer(address)));
    try (SizeCase it = new SizeCase(1, 1, forgetful)) {
      it.first.run(file -> file.append(TEXT).fsync());

      // The second read finds the lease, and takes another path.
      for (int i = 0; i < 2; i++) {
        it.second.start(file -> file.read(0, 100));
        assertThat(it.second.await()).isEqualTo(ErrorCode.CORRUPT);
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"Read,&& stored,&& false", "QuickRead,|| mayBeLost,|| false"})
  @Tag("long")
  void readingZerosForAForgottenRowIsCaught(String reader, String check, String none) {
    Patch.of("io.lockstep.replication.reads." + reader, check, none)
        .assertCaughtBy(() -> new InlineScenesTest().forgottenRowIsNoHole());
  }

  @Test
  @Tag("long")
  void sealingADamagedRowIsCaught() {
    Patch.of(
            "io.lockstep.storage.server.objects.ObjectReset",
            "object.audit().stopIfRowIsDamaged()",
            "false")
        .assertCaughtBy(() ->
            new InlineScenesTest()
                .damagedRowUnderAMarkLosesNothing(3, 0, Damage.FLIPPED_BIT, false));
  }

  @Test
  @Tag("long")
  void takingADamagedRowForAbsentIsCaught() {
    Patch.of(
            "io.lockstep.storage.store.InlineRows",
            "onStored(key, readStat(key));",
            "if (readStat(key).modifiedNs() != 0) onStored(key, readStat(key));")
        .assertCaughtBy(
            () -> new InlineScenesTest().damagedRowIsRestoredWithoutAReader(Damage.FLIPPED_BIT));
  }

  @Test
  void listingHasTheSizeOfARow() {
    try (SizeCase it = saved(1)) {
      List<Long> sizes = new ArrayList<>();
      it.cluster.ask(
          it.cluster.storages().get(0).address(),
          Request.newBuilder()
              .setListObjects(ListObjects.newBuilder().setSet(it.object().set()))
              .build(),
          reply ->
              reply.getListMarks().getObjectsList().forEach(each -> sizes.add(each.getSize())));
      it.pass(0.1);
      assertThat(sizes).containsExactly((long) TEXT.length());
    }
  }

  @Test
  @Tag("long")
  void listingOnlyFilesIsCaught() {
    Patch.of("io.lockstep.storage.server.objects.Listings", "inline.stat(key)", "null")
        .assertCaughtBy(() -> new InlineScenesTest().listingHasTheSizeOfARow());
  }

  /** A birth notes no written range, so heal could overwrite it (P10). */
  @Test
  void healingMemberBeginsNoRow() {
    Variants stuckHeals =
        Variants.production()
            .withPeers((role, peers) ->
                address ->
                    role.equals("storage") && address.startsWith("storage")
                        ? (request, payload, timeoutNs, onReply) -> {}
                        : peers.peer(address));
    try (SizeCase it = new SizeCase(1, 3, stuckHeals)) {
      StorageNode node = it.cluster.storages().get(2);
      node.kill(false);
      node.start();
      it.cluster.await(
          "a heal",
          20,
          () -> it.cluster.masters().config().memberOn(node.id()).mode() == MemberMode.WO);
      it.pass(2);
      it.first.run(file -> file.append(TEXT).fsync());
      assertThat(isInline(it, it.cluster.storages().get(0))).isTrue();
      assertWrittenOut(it, node);
    }
  }

  @Test
  @Tag("long")
  void birthOnAHealingMemberIsCaught() {
    Patch.of(
            "io.lockstep.storage.server.objects.ChangeOperation",
            "Durability.RECEIVED && view.mode() == MemberMode.RW",
            "Durability.RECEIVED")
        .assertCaughtBy(() -> new InlineScenesTest().healingMemberBeginsNoRow());
  }

  private static Peer withoutBytes(Peer member) {
    return (request, payload, timeoutNs, onReply) ->
        member.call(
            request,
            payload,
            timeoutNs,
            (reply, bytes) -> {
              bytes.release();
              onReply.onReply(reply, Payload.EMPTY);
            });
  }

  private static SizeCase saved(int replicas) {
    SizeCase it = new SizeCase(1, replicas, Variants.production());
    it.pass(2);
    it.first.run(file -> file.append(TEXT).fsync());
    assertThat(it.cluster.storages()).allMatch(node -> isInline(it, node));
    return it;
  }

  private static boolean isInline(SizeCase it, StorageNode node) {
    return node.disk().row(InlineRow.key(it.object())) != null;
  }

  private static void assertWrittenOut(SizeCase it, StorageNode node) {
    assertThat(isInline(it, node)).as("has a row").isFalse();
    assertThat(node.disk().peek(node.disk().file(it.object()), 100))
        .asString(UTF_8)
        .isEqualTo(TEXT);
  }
}
