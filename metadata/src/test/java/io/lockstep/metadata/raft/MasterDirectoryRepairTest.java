package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Injury;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.SetHealRate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Real masters lose parts of their logs, and no committed entry (P39). */
@Tag("long")
@Execution(ExecutionMode.CONCURRENT)
class MasterDirectoryRepairTest {
  private static final int LAST = 40;

  @ParameterizedTest
  @EnumSource(names = {"FLIPPED", "ZEROED"})
  void entryOfTwoMastersSurvivesDamageToOneAndACrashOfAll(Injury.Kind kind) throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      crashWithEntriesThatM3Lacks(masters);
      injureLastSector(masters, "m2", kind);
      masters.start("m3");
      MasterDirectoryRepair waiting = masters.refuses("m2");
      for (int round = 0; round < 3; round++) {
        assertThat(waiting.attempt(0).orElseThrow()).contains("running: m3");
      }

      masters.start("m1");
      masters.mend("m2");

      assertAllHaveAll(masters);
    }
  }

  @Test
  void longerOfTwoTornLogsGoesFirst() throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      crashWithEntriesThatM3Lacks(masters);
      injureLastSector(masters, "m2", Injury.Kind.ZEROED);
      byte[] unfinished = Arrays.copyOf(new byte[] {(byte) 0x80, 8, 8}, 4096);
      Files.write(
          files(masters, "m1").lastEntry().getValue(), unfinished, StandardOpenOption.APPEND);
      masters.start("m3");
      masters.refuses("m1");
      assertThat(masters.refuses("m2").attempt(0)).isPresent();

      masters.mend("m1");
      masters.mend("m2");

      assertAllHaveAll(masters);
      assertThat(masters.path("m1/damage-torn")).isNotEmptyFile();
    }
  }

  @Test
  void tornLogDoesNotWaitForADamagedOne() throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      masters.found(FeatureLevel.HIGHEST, "m2", "m3");
      LongStream.rangeClosed(2, LAST).forEach(masters::write);
      masters.awaitEqual();
      masters.stop("m1", "m2", "m3");
      // Of two equal logs, that of m3 would go first.
      Files.writeString(RaftSeals.of(masters.path("m3"), 7).voteFile(), "tern=1");
      byte[] unfinished = Arrays.copyOf(new byte[] {(byte) 0x80, 8, 8}, 4096);
      Files.write(
          files(masters, "m1").lastEntry().getValue(), unfinished, StandardOpenOption.APPEND);
      masters.start("m2");
      masters.refuses("m3");
      masters.refuses("m1");

      masters.mend("m1");
      masters.mend("m3");

      assertAllHaveAll(masters);
    }
  }

  @Test
  void leaderReplacesAnUnreadableFileByACheckpoint() throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      masters.found(FeatureLevel.HIGHEST, "m2", "m3");
      masters.stop("m3");
      String leader = damageAFileOutsideOfTheCache(masters);
      masters.start("m3");

      assertAllHaveAll(masters);
      assertThat(masters.get(leader).group().getLogStart()).isNotZero();
    }
  }

  @Test
  void restoreExecutesTheEntriesBehindDamageThatTheStoreHasPassed() throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      masters.found(FeatureLevel.HIGHEST);
      masters.copy("m1/state");
      masters.write(LAST);
      masters.stop("m1");
      masters.goBack("m1/state");
      new Injury(files(masters, "m1").get(0L), Injury.Kind.FLIPPED, 8).apply(masters.path("m1"));

      List<Long> leftOut = new ArrayList<>();
      try (MasterDirectory own = MasterDirectory.open(masters.path("m1"), 0, "")) {
        Restore.of(own, leftOut::add).replace(own, Instant.now());
      }

      masters.start("m1");
      assertThat(masters.read(masters.leader())).isEqualTo(LAST);
      assertThat(leftOut).isEmpty();
    }
  }

  @Test
  void firstMasterDoesNotLeadWithTheBeginningOfACopy() throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      masters.found(FeatureLevel.HIGHEST);
      masters.stop("m1");
      MasterDirectory.prepareToJoin(masters.path("m1"), List.of("m2", "m3"));
      MasterDirectory.onLeft(masters.path("m1"));

      assertThat(masters.refuses("m1").attempt(0).orElseThrow()).contains("interrupted");
    }
  }

  /** Returns the leader, whose files they are. */
  private static String damageAFileOutsideOfTheCache(RealMasters masters) throws IOException {
    UnknownFieldSet ballast =
        UnknownFieldSet.newBuilder()
            .addField(
                9999,
                UnknownFieldSet.Field.newBuilder()
                    .addLengthDelimited(ByteString.copyFromUtf8("x".repeat(900_000)))
                    .build())
            .build();
    for (int entry = 0; entry < 12; entry++) {
      masters.log(
          LogOperation.newBuilder()
              .setSetHealRate(SetHealRate.newBuilder().setBytesPerSecond(LAST))
              .setUnknownFields(ballast));
    }
    String leader = masters.leader();
    NavigableMap<Long, Path> files = files(masters, leader);
    for (Path file : files.headMap(files.lastKey()).values()) {
      new Injury(file, Injury.Kind.FLIPPED, 20).apply(masters.path(leader));
    }
    return leader;
  }

  /** The store of m2 does not show them either, because it was not synced. */
  private static void crashWithEntriesThatM3Lacks(RealMasters masters) throws IOException {
    masters.found(FeatureLevel.HIGHEST, "m2", "m3");
    masters.stop("m2");
    masters.copy("m2/state");
    masters.start("m2");
    masters.stop("m3");
    LongStream.rangeClosed(2, LAST).forEach(masters::write);
    masters.stop("m1", "m2");
    masters.goBack("m2/state");
  }

  private static void injureLastSector(RealMasters masters, String name, Injury.Kind kind)
      throws IOException {
    Path file = files(masters, name).lastEntry().getValue();
    // The last byte of a checksum may be zero already.
    int size = (int) Files.size(file);
    for (int offset = (size - 8) / 512 * 512; offset < size; offset += 512) {
      new Injury(file, kind, offset).apply(masters.path(name));
    }
  }

  private static NavigableMap<Long, Path> files(RealMasters masters, String name)
      throws IOException {
    return LogRepair.segments(masters.path(name).resolve("raft"));
  }

  private static void assertAllHaveAll(RealMasters masters) {
    masters.beginTerm();
    masters.awaitEqual();
    assertThat(Stream.of("m1", "m2", "m3").map(masters::read)).containsOnly((long) LAST);
    assertThat(masters.stopped).isEmpty();
  }
}
