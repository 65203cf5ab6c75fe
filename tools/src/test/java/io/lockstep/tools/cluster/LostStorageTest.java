package io.lockstep.tools.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class LostStorageTest {
  private static final UUID OLD = new UUID(1L << 32, 1);
  private static final UUID NEW = new UUID(2L << 32, 2);
  private static final String SECOND = PlacementOperations.secondName("disk", NEW);

  private static DaemonRow daemon(UUID id, String name, String address, boolean alive) {
    return DaemonRow.newBuilder()
        .setDaemon(Convert.message(id))
        .setName(name)
        .setAddress(address)
        .setAlive(alive)
        .build();
  }

  private static ClusterStatusReply status(List<DaemonRow> daemons, UUID... members) {
    SetConfigMessage.Builder set = SetConfigMessage.newBuilder();
    for (UUID member : members) {
      ByteString id = Convert.message(member);
      set.addMembers(MemberMessage.newBuilder().setDaemon(id));
    }
    return ClusterStatusReply.newBuilder()
        .addAllDaemons(daemons)
        .addVolumes(VolumeRow.newBuilder().addSets(set))
        .build();
  }

  @Test
  void emptyDaemonWithTheNameOfTheMissingOneIsNamedWithItsCommand() {
    ClusterStatusReply status =
        status(List.of(daemon(OLD, "disk", "a:1", false), daemon(NEW, SECOND, "a:2", true)), OLD);
    StringWriter said = new StringWriter();
    LostStorage.explain(status, new PrintWriter(said));
    assertThat(said.toString()).contains("next: lockstep storage replace disk " + SECOND);
    assertThat(LostStorage.hasSecond(status, List.of("disk"))).isTrue();
  }

  @Test
  void emptyDaemonAtTheAddressOfTheMissingOneIsTheSame() {
    DaemonRow back = daemon(NEW, "other", "a:1", true);
    assertThat(LostStorage.of(status(List.of(daemon(OLD, "disk", "a:1", false), back), OLD)))
        .extracting(LostStorage::back)
        .containsExactly(back);
  }

  @Test
  void twoLivingDaemonsThatWantOneNameAreTwo() {
    DaemonRow old = daemon(OLD, "disk", "a:1", true);
    assertThat(LostStorage.of(status(List.of(old, daemon(NEW, SECOND, "b:1", true)), OLD)))
        .isEmpty();
  }

  @Test
  void nothingIsSuggestedOnceTheNewOneIsMember() {
    DaemonRow old = daemon(OLD, "disk", "a:1", false);
    ClusterStatusReply status = status(List.of(old, daemon(NEW, SECOND, "a:1", true)), OLD, NEW);
    assertThat(LostStorage.of(status)).isEmpty();
    assertThat(LostStorage.hasSecond(status, List.of("disk"))).isFalse();
  }

  @Test
  void successorIsKnownThoughANewSetWasPlacedOnIt() {
    List<DaemonRow> daemons =
        List.of(daemon(OLD, "disk", "a:1", false), daemon(NEW, SECOND, "a:2", true));
    ClusterStatusReply rebuilt = status(daemons, NEW);
    ClusterStatusReply.Builder grown = status(daemons, OLD).toBuilder();
    grown.getVolumesBuilder(0).addSets(rebuilt.getVolumes(0).getSets(0));
    assertThat(LostStorage.of(grown.build())).hasSize(1);
    assertThat(LostStorage.hasSecond(grown.build(), List.of("disk"))).isTrue();
    assertThat(LostStorage.of(rebuilt)).isEmpty();
    assertThat(LostStorage.hasSecond(rebuilt, List.of("disk"))).isFalse();
  }

  @Test
  void successorOfAFailedDiskIsKnownAfterItsRepairHasBegun() {
    DaemonRow.Builder old = daemon(OLD, "disk", "a:1", false).toBuilder();
    old.getDownBuilder().setKind(DownReason.Kind.DISK_FAILED);
    ClusterStatusReply status = status(List.of(old.build(), daemon(NEW, SECOND, "a:2", true)), NEW);
    assertThat(LostStorage.of(status)).hasSize(1);
    assertThat(LostStorage.hasSecond(status, List.of("disk"))).isTrue();
    assertThat(LostStorage.of(status(List.of(old.build(), daemon(NEW, SECOND, "b:1", true)), NEW)))
        .isEmpty();
  }
}
