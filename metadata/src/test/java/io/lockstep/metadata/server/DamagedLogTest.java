package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.raft.LogRepair;
import io.lockstep.metadata.raft.LogRepair.Damage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.GetXattr;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetXattr;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The log of a real master, damaged on its disk. Its last two entries are large, so that a loss of
 * power can leave a part of them.
 */
class DamagedLogTest {
  private static final ByteString EARLIER = ByteString.copyFromUtf8("user.earlier");
  private static final ByteString NAME = ByteString.copyFromUtf8("user.large");

  @TempDir Path temporary;
  private Path data;
  private Path stateBefore;
  private SessionReply session;

  @BeforeEach
  void writeALog() throws Exception {
    data = temporary.resolve("master");
    stateBefore = temporary.resolve("state-before");
    try (MasterFixture master = new MasterFixture(data, 1)) {
      master.createVolume("demo", 1);
      session = master.openSession("demo");
      master.ok(master.create(session.getSession(), session.getRoot(), "a", false));
    }
    copy(data.resolve("state"), stateBefore);
    byte[] value = new byte[20_000];
    Arrays.fill(value, (byte) 7);
    try (MasterFixture master = new MasterFixture(data, 1)) {
      for (ByteString name : List.of(EARLIER, NAME)) {
        SetXattr large =
            SetXattr.newBuilder()
                .setInode(session.getRoot())
                .setName(name)
                .setValue(ByteString.copyFrom(value))
                .build();
        master.ok(master.mutation(session.getSession()).setSetXattr(large).build());
      }
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path each : (Iterable<Path>) all::iterator) {
        Files.copy(each, to.resolve(from.relativize(each).toString()));
      }
    }
  }

  /** The store has not synced what it executed last, as after a loss of power. */
  private void forgetTheLastEntries() throws IOException {
    DurableFiles.deleteTree(data.resolve("state"));
    copy(stateBefore, data.resolve("state"));
  }

  /** Overwrites bytes, so many before the end of the last entry. */
  private void damage(int beforeItsEnd, int length, int value) throws IOException {
    Path log;
    try (Stream<Path> files = Files.walk(data.resolve("raft"))) {
      log =
          files.filter(file -> file.toString().contains("log_")).max(Path::compareTo).orElseThrow();
    }
    byte[] bytes = Files.readAllBytes(log);
    int end = bytes.length;
    while (bytes[end - 1] == 0) {
      end--;
    }
    Arrays.fill(bytes, end - beforeItsEnd, end - beforeItsEnd + length, (byte) value);
    Files.write(log, bytes);
  }

  private Damage find() throws IOException {
    try (MasterDirectory directory = MasterDirectory.open(data, 0, "")) {
      return LogRepair.find(directory, true);
    }
  }

  @Test
  @Tag("long")
  void entryThatWasNeverFinishedIsCutOff() throws Exception {
    forgetTheLastEntries();
    damage(10_000, 10_000, 0);
    try (MetadataServer master =
        new MetadataServer(
            MetadataServerOptions.single(data, 0, "test"),
            address ->
                (request, payload, timeoutNs, onReply) ->
                    onReply.onReply(Replies.failure(ErrorCode.DISCONNECTED, "down"), payload),
            new FakeLockd(),
            SystemClock.INSTANCE,
            (what, cause) -> {})) {
      assertThatThrownBy(master::start)
          .hasMessageContaining("cannot be read")
          .hasMessageContaining("lockstep master repair --data " + data);
    }
    try (MasterDirectory directory = MasterDirectory.open(data, 0, "")) {
      Damage damage = LogRepair.find(directory, true);
      assertThat(damage.isUnfinished()).isTrue();
      assertThat(LogRepair.cut(directory, damage)).isNotEmptyFile();
      assertThat(LogRepair.find(directory, true)).isNull();
    }
    try (MasterFixture master = new MasterFixture(data, 1)) {
      Request again = master.create(session.getSession(), session.getRoot(), "b", false);
      master.ok(again);
      GetXattr large = GetXattr.newBuilder().setInode(session.getRoot()).setName(NAME).build();
      assertThat(Replies.code(master.call(Request.newBuilder().setGetXattr(large).build())))
          .isEqualTo(ErrorCode.NO_ATTRIBUTE);
    }
  }

  @Test
  void masterStartsThoughAPowerCutHasUndoneTheRenameOfAFullFile() throws Exception {
    forgetTheLastEntries();
    try (Stream<Path> files = Files.walk(data.resolve("raft"))) {
      Path full =
          files.filter(file -> file.toString().contains("log_0-")).findFirst().orElseThrow();
      Files.move(full, full.resolveSibling("log_inprogress_0"));
    }
    try (MasterFixture master = new MasterFixture(data, 1)) {
      GetXattr large = GetXattr.newBuilder().setInode(session.getRoot()).setName(NAME).build();
      master.ok(Request.newBuilder().setGetXattr(large).build());
    }
  }

  @Test
  void entryThatWasExecutedIsNotCutOff() throws Exception {
    damage(10_000, 10_000, 0);
    assertThat(find().isUnfinished()).isFalse();
  }

  @Test
  void wholeEntryWithAWrongByteIsNotCutOff() throws Exception {
    forgetTheLastEntries();
    damage(10_000, 1, 1);
    assertThat(find().isUnfinished()).isFalse();
  }

  /** The earlier one was confirmed, and must not go with the last one. */
  @Test
  void wrongByteBeforeAnUnfinishedEntryIsNotCutOff() throws Exception {
    forgetTheLastEntries();
    damage(30_000, 1, 1);
    damage(10_000, 5_000, 0);
    assertThat(find().isUnfinished()).isFalse();
  }

  @Test
  void confirmedEntryBehindZerosIsSeen() throws Exception {
    forgetTheLastEntries();
    damage(30_000, 5_000, 0);
    assertThat(find().isUnfinished()).isTrue();
    assertThat(find().following()).isPositive();
  }

  @Test
  void wholeLogHasNoDamage() throws Exception {
    assertThat(find()).isNull();
  }
}
