package io.lockstep.tools;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.MasterRaft;
import io.lockstep.metadata.raft.ReplayedDigest;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.message.LogEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.util.SizeInBytes;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The log of a release gives, byte for byte, the state that it gave there. Otherwise old and new
 * masters would differ during an upgrade (P19).
 */
class StoredLogTest {

  /** The key under which the log notes its last entry. */
  private static final String LAST_ENTRY = "8f";

  @TempDir Path top;

  @ParameterizedTest
  @ValueSource(strings = {"2944d894", "f86f8d20"})
  @Tag("long")
  void replayGivesTheStoredCheckpoint(String release) throws Exception {
    // The leader may have deleted the entries before its checkpoint.
    replays(release, "master[^/]*", "master-3", 200);
  }

  @ParameterizedTest
  @ValueSource(strings = {"e24f1d5c", "df83ed11", "edd789db", "66e777c4"})
  @Tag("soak")
  void replayOfTheReleasesBetweenGivesTheirCheckpoints(String release) throws Exception {
    replayGivesTheStoredCheckpoint(release);
  }

  /** Only this log has certificates, the rights of clients, and a mirror's follower. */
  @Test
  @Tag("long")
  void replayOfAMirrorsSourceGivesItsCheckpoint() throws Exception {
    replays("f86f8d20", "machines/source/master", "machines/source/master", 50);
  }

  private void replays(String release, String withCheckpoint, String withLog, int rowsMin)
      throws Exception {
    String file = "src/test/releases/" + release + ".tar.xz";
    assertThat(new ProcessBuilder("tar", "-xf", file, "-C", top.toString()).start().waitFor())
        .isZero();
    Path checkpoint = find(withCheckpoint + "/state/checkpoint-[^/]*").get(0);
    try (RocksKvStore stored = RocksKvStore.open(checkpoint);
        KvStore.Snapshot expected = stored.snapshot();
        KvStore.Batch replayed = new MemoryKvStore().begin()) {
      MasterState state = new MasterState(new Namespace());
      ReplayedDigest digest = new ReplayedDigest();
      for (LogEntryProto entry :
          entries(withLog).headMap(MasterRaft.appliedIndex(expected) + 1).values()) {
        byte[] bytes = entry.getStateMachineLogEntry().getLogData().toByteArray();
        LogEntry logged = LogEntry.parseFrom(bytes);
        state.apply(replayed, logged, entry.getIndex());
        digest.onApplied(replayed, logged, entry.getTerm(), entry.getIndex());
      }
      assertThat(rows(expected)).hasSizeGreaterThan(rowsMin);
      assertThat(rows(replayed)).containsExactlyElementsOf(rows(expected));
    }
  }

  private List<Path> find(String pattern) throws IOException {
    try (Stream<Path> all = Files.walk(top)) {
      return all.filter(path -> top.relativize(path).toString().matches(pattern)).toList();
    }
  }

  private NavigableMap<Long, LogEntryProto> entries(String master) throws IOException {
    TreeMap<Long, LogEntryProto> entries = new TreeMap<>();
    for (Path file : find(master + "/raft/.*/log_.*")) {
      LogSegment.readSegmentFile(
          file.toFile(),
          LogSegmentPath.matchLogSegment(file).getStartEnd(),
          SizeInBytes.ONE_MB,
          CorruptionPolicy.EXCEPTION,
          null,
          entry -> entries.put(entry.getIndex(), entry));
    }
    return entries;
  }

  private static List<String> rows(KvReader state) {
    HexFormat hex = HexFormat.of();
    List<String> rows = new ArrayList<>();
    state.scan(
        new byte[] {0},
        null,
        (key, value) -> rows.add(hex.formatHex(key) + " " + hex.formatHex(value)));
    rows.removeIf(row -> row.startsWith(LAST_ENTRY + " "));
    return rows;
  }
}
