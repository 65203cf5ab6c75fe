package io.lockstep.metadata.server.sets;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.placement.Layout;
import io.lockstep.metadata.placement.MemberChoice;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.ReportDown;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class DaemonsTest {
  private static final UUID FIRST = new UUID(1, 1);
  private static final UUID SECOND = new UUID(0x9d9096c5L << 32, 2);

  private final Daemons daemons = new Daemons(1, new ForeignDaemons(1));

  @Test
  void nameBelongsToOneDaemon() {
    DaemonRecord first =
        DaemonRecord.newBuilder().setDaemon(Convert.message(FIRST)).setName("data").build();
    daemons.onRegistered(first);
    assertThat(daemons.uniqueName(FIRST, "data")).isEqualTo("data");
    assertThat(daemons.uniqueName(SECOND, "data")).isEqualTo("data-9d9096c5");
    assertThat(daemons.uniqueName(SECOND, "")).isEqualTo("9d9096c5");
  }

  /** A new leader has the daemons from the log, and their zones from their heartbeats. */
  @Test
  void replicasAreSpreadOverTheZonesAsFarAsThereAreEnough() {
    List<String> names = List.of("east-1", "east-2", "east-3", "west-1");
    for (int i = 0; i < names.size(); i++) {
      ByteString id = Convert.message(new UUID(0, i));
      daemons.onRegistered(DaemonRecord.newBuilder().setDaemon(id).setName(names.get(i)).build());
      daemons.onHeartbeat(
          DaemonHeartbeat.newBuilder()
              .setDaemon(id)
              .setZone(names.get(i).substring(0, 4))
              .setFreeBytes(100 - i)
              .build(),
          0);
    }
    assertThat(choose(3))
        .extracting(PlacementRules.Place::name)
        .containsExactly("east-1", "west-1", "east-2");
    assertThat(choose(5)).hasSize(4);
  }

  private List<PlacementRules.Place> choose(int replicas) {
    return new MemberChoice(new Layout(daemons.disks(0), List.of()), daemon -> true)
        .choose(replicas);
  }

  private Daemon onDisk(int number, String disk) {
    UUID id = new UUID(7, number);
    daemons.onRegistered(DaemonRecord.newBuilder().setDaemon(Convert.message(id)).build());
    DiskInodes.Builder inodes = DiskInodes.newBuilder().setTotal(1000).setFree(600).setDisk(disk);
    daemons.onHeartbeat(
        DaemonHeartbeat.newBuilder().setDaemon(Convert.message(id)).setInodes(inodes).build(), 0);
    return daemons.get(id);
  }

  @Test
  void membersOnOneDiskShareItsInodes() {
    List<Daemon> all =
        List.of(onDisk(1, "a"), onDisk(2, "a"), onDisk(3, "b"), onDisk(4, ""), onDisk(5, ""));
    assertThat(all)
        .map(each -> each.freeInodesAmong(all))
        .containsExactly(300L, 300L, 600L, 600L, 600L);
  }

  @Test
  void reportOfAFailedDiskHoldsUntilTheDaemonRegistersAgain() {
    ByteString id = Convert.message(FIRST);
    DaemonRecord registered = DaemonRecord.newBuilder().setDaemon(id).setIncarnation(2).build();
    DaemonHeartbeat beat = DaemonHeartbeat.newBuilder().setDaemon(id).setIncarnation(2).build();
    daemons.onRegistered(registered);
    daemons.onHeartbeat(beat, 0);
    ReportDown.Builder report = ReportDown.newBuilder().setDaemon(id);
    report.getReasonBuilder().setKind(DownReason.Kind.DISK_HANGS).setText("hangs");
    assertThat(daemons.recordWith(report.build(), 0)).as("a second process").isNull();
    assertThat(daemons.recordWith(report.setIncarnation(1).build(), 0)).as("late").isNull();

    daemons.onRegistered(daemons.recordWith(report.setIncarnation(2).build(), 0));
    assertThat(daemons.recordWith(report.build(), 0)).as("repeated").isNull();
    assertThat(daemons.rows(0).get(0).getDown()).isEqualTo(report.getReason());
    assertThat(daemons.disks(0).get(0).failed()).isTrue();
    assertThat(daemons.isCurrent(beat)).isFalse();

    daemons.onRegistered(registered);
    assertThat(daemons.disks(0).get(0).failed()).isFalse();
    assertThat(daemons.isCurrent(beat)).isTrue();
  }
}
