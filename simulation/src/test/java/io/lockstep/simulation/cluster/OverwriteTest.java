package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.replication.writes.Resize;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.posix.Rights;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A truncation needs no log entry of its own, and nothing that relies on one is lost (I15). */
class OverwriteTest extends SharingCase {
  private static final int FILES = 50;
  private static final int MIB = 1 << 20;
  private static final OpenMode O_TRUNC = new OpenMode(false, true, false, true, false);
  private static final String SETS = "io.lockstep.metadata.server.sets.";

  @Test
  @Tag("long")
  void overwritesShareTheirEntriesAlsoUnderARoomyQuota() {
    start(2, MS);
    List<Long> inodes =
        IntStream.range(0, FILES).mapToObj(i -> write(writer, root, "f" + i, "older")).toList();
    limit(1L << 30);
    pass(8);

    long before = entries();
    inodes.forEach(each -> overwrite(each, "new"));
    pass(2);
    assertThat(entries() - before).as("many files").isLessThanOrEqualTo(FILES / 5);

    before = entries();
    IntStream.range(0, FILES).forEach(i -> overwrite(inode, "" + i));
    assertThat(stat(reader).getSize()).isEqualTo(2);
    pass(2);
    assertThat(entries() - before).as("one file").isLessThanOrEqualTo(FILES / 5);
    assertThat(on(reader, () -> cat(inodes.getLast()))).isEqualTo("new");
  }

  @Test
  void bothMountsShowWhatTheCallHasAnswered() {
    start(2, MS);
    Attributes before = stat(reader);

    Attributes answer = set(new AttributeChange().size(2));

    assertThat(answer.getSize()).isEqualTo(2);
    assertThat(answer.getMode()).isEqualTo(before.getMode());
    assertThat(Convert.nanos(answer.getMtime())).isGreaterThan(Convert.nanos(before.getMtime()));
    assertThat(List.of(stat(writer), stat(reader)))
        .allMatch(shown -> shown.getSize() == 2)
        .allMatch(shown -> shown.getMtime().equals(answer.getMtime()))
        .allMatch(shown -> shown.getCtime().equals(answer.getCtime()));
  }

  @Test
  void settlingFindsTheTimeOfADeadMountsOverwriteWhateverTheMembersClocksSay() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.setMemberClocksBack();
      it.first.run(file -> file.append("longer").fsync());
      it.pass(1.5);
      Attributes before = it.first.stat();
      it.first.run(file -> file.truncate(4).append("ER").fsync());
      it.first.mount.host().crash();
      it.pass(15);

      assertThat(it.second.content()).isEqualTo("longER");
      assertThat(Convert.nanos(it.second.stat().getMtime()))
          .isGreaterThan(Convert.nanos(before.getMtime()));
    }
  }

  @Test
  void syncedOverwriteSurvivesAPowerCutOfAllMachines() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> file.append("the old content").fsync());
      it.pass(3);
      it.first.run(file -> file.truncate(0).append("new").fsync());
      it.first.mount.host().crash();
      it.cutPowerLosingUnsynced();
      it.loseMaster(1);
      it.restorePower();
      it.pass(15);

      assertThat(it.second.content()).isEqualTo("new");
    }
  }

  @Test
  void chosenMtimeDoesNotOutliveAnOverwriteOfTheSameSize() {
    start(2, MS);
    set(new AttributeChange().mtime(Convert.timestamp(42)));
    overwrite(inode, "other");
    writer.host().crash();
    pass(15);

    assertThat(on(reader, () -> cat(inode))).isEqualTo("other");
    assertThat(stat(reader).getMtime()).isNotEqualTo(Convert.timestamp(42));
  }

  @Test
  void setuidIsRemovedAndOtherAttributesAreSet() {
    start(2, MS);
    set(new AttributeChange().size(4).mode(0755));
    assertThat(stat(reader).getMode()).isEqualTo(0755);

    set(new AttributeChange().mode(04755));
    on(
        writer,
        () -> writer.vfs().setAttributes(Rights.NOBODY, inode, new AttributeChange().size(1)));
    assertThat(stat(reader).getMode()).isEqualTo(0755);
  }

  @Test
  void anotherMountCanUseTheRoomOfATightQuotaAtOnce() {
    start(2, MS);
    limit(3 * MIB / 2);
    assertThat(fill(writer, "shared", MIB)).isEqualTo(ErrorCode.OK);
    pass(2);
    assertThat(fill(reader, "other", MIB)).isEqualTo(ErrorCode.QUOTA_EXCEEDED);

    set(new AttributeChange().size(0));

    assertThat(fill(reader, "other", MIB)).isEqualTo(ErrorCode.OK);
  }

  @Test
  void blocksOfATruncatedAndDeletedFileAreFreedOnlyOnce() {
    start(2, MS);
    long quotaBytes = 64 * MIB;
    limit(quotaBytes);
    assertThat(fill(writer, "shared", 32 << 10)).isEqualTo(ErrorCode.OK);
    pass(2);
    set(new AttributeChange().size(0));

    Files files = writer.vfs().files();
    ErrorCode code =
        outcome(
            writer,
            () -> {
              writer.vfs().unlink(ROOT, root, NAME);
              files.allocate(create(writer, "other"), 0, quotaBytes + 4096, false, false, false);
            });

    assertThat(code).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
  }

  @Test
  void overwriteThatSuddenlyFullDisksRefuseIsUndoneOnTheThird() {
    start(2, MS);
    assertThat(fill(writer, "shared", MIB)).isEqualTo(ErrorCode.OK);
    pass(3);
    long epoch = cluster.masters().config().epoch();
    set(new AttributeChange().size(0));
    cluster.storages().subList(0, 2).forEach(node -> node.disk().leaveBytes(0));
    pass(0.25);

    assertThat(fill(writer, "shared", MIB)).isEqualTo(ErrorCode.NO_SPACE);
    pass(5);

    assertLogged(0);
    assertThat(stat(reader).getSize()).isZero();
    assertThat(cluster.masters().config().epoch()).as("no member has left").isEqualTo(epoch);
  }

  @Test
  void logHasATruncationOnNearlyFullDisks() {
    start(2, MS);
    cluster.storages().forEach(node -> node.disk().leaveBytes(Limits.NEARLY_FULL_BYTES / 2));
    pass(0.25);

    set(new AttributeChange().size(1));
    assertLogged(1);
  }

  @Test
  void logHasATruncationBelowLevelSeven() {
    variants.withFirstLevel(FeatureLevel.SIXTH);
    start(2, MS);
    set(new AttributeChange().size(1));
    assertLogged(1);
  }

  record Mutant(Patch patch, TestMethod<OverwriteTest> scene) {}

  private static Mutant without(String reason, TestMethod<OverwriteTest> scene) {
    return new Mutant(Patch.of(Resize.class, reason, "false"), scene);
  }

  static Stream<Mutant> mutants() {
    return Stream.of(
        without("!needsEntry()", OverwriteTest::overwritesShareTheirEntriesAlsoUnderARoomyQuota),
        without("!isPlain(request)", OverwriteTest::setuidIsRemovedAndOtherAttributesAreSet),
        without("file.mayHaveSetuid()", OverwriteTest::setuidIsRemovedAndOtherAttributesAreSet),
        without(
            "buffer.timesNeedMaster()",
            OverwriteTest::chosenMtimeDoesNotOutliveAnOverwriteOfTheSameSize),
        without(
            "-buffer.unreportedBytes() > roomBytes / ROOM_PARTS",
            OverwriteTest::anotherMountCanUseTheRoomOfATightQuotaAtOnce),
        without(
            "session.fullSets().contains(file.lease().file().set())",
            OverwriteTest::logHasATruncationOnNearlyFullDisks),
        without(
            "session.level() < FeatureLevel.SEVENTH",
            OverwriteTest::logHasATruncationBelowLevelSeven),
        new Mutant(
            Patch.of(
                "io.lockstep.replication.client.QuotaBudget",
                "Math.max(0, buffer.unreportedBytes())",
                "buffer.unreportedBytes()"),
            OverwriteTest::blocksOfATruncatedAndDeletedFileAreFreedOnlyOnce),
        new Mutant(
            Patch.of(SETS + "ObjectSettling", "state.getTruncated()", "false"),
            OverwriteTest::overwriteThatSuddenlyFullDisksRefuseIsUndoneOnTheThird),
        new Mutant(
            Patch.of(SETS + "SettledTime", "copy.getTruncated()", "false"),
            OverwriteTest::settlingFindsTheTimeOfADeadMountsOverwriteWhateverTheMembersClocksSay));
  }

  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    assertCaught(mutant.patch, OverwriteTest::new, mutant.scene);
  }

  private void assertLogged(long size) {
    Attributes logged = cluster.masters().read(state -> new Namespace().attributes(state, inode));
    assertThat(logged.getSize()).isEqualTo(size);
  }

  private Attributes stat(MountNode mount) {
    return on(mount, () -> mount.vfs().lookup(root, NAME));
  }

  private Attributes set(AttributeChange change) {
    return on(writer, () -> writer.vfs().setAttributes(ROOT, inode, change));
  }

  private void overwrite(long file, String text) {
    Files files = writer.vfs().files();
    on(
        writer,
        () -> {
          long handle = files.open(ROOT, file, O_TRUNC);
          files.write(handle, 0, BehindCase.name(text).asReadOnlyByteBuffer(), false);
          files.flush(handle);
          files.release(handle);
          return handle;
        });
  }

  private long create(MountNode mount, String name) throws Outcome {
    Files files = mount.vfs().files();
    return files.create(ROOT, root, BehindCase.name(name), 0644, OpenMode.READ_WRITE).handle();
  }

  private ErrorCode fill(MountNode mount, String name, int bytes) {
    Files files = mount.vfs().files();
    return outcome(
        mount,
        () -> {
          long handle = create(mount, name);
          try {
            files.write(
                handle, 0, BehindCase.name("x".repeat(bytes)).asReadOnlyByteBuffer(), false);
            files.flush(handle);
          } finally {
            files.release(handle);
          }
        });
  }

  private ErrorCode outcome(MountNode mount, Applications.Task task) {
    return on(
        mount,
        () -> {
          try {
            task.run();
            return ErrorCode.OK;
          } catch (Outcome e) {
            return e.code();
          }
        });
  }

  private void limit(long quotaBytes) {
    ConfigureVolume.Builder limit =
        ConfigureVolume.newBuilder()
            .setName("volume")
            .setOptions(VolumeOptions.newBuilder().setQuotaBytes(quotaBytes));
    cluster.ask(
        cluster.masters().leaderAddress(),
        Request.newBuilder().setConfigureVolume(limit).build(),
        _ -> {});
    pass(2);
  }
}
