package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.LockOut;
import io.lockstep.replication.losses.LostWrites;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The seeds of the hunt in which programs must hear of each lost write (P45). */
@Tag("long")
class DescriptorHuntTest {
  private static final Seeds SEEDS = Seeds.of(Workload.DESCRIPTORS);
  private static final Seeds HANDOVERS = SEEDS.and(recipe -> recipe.has(Feature.HANDOVERS));
  private static final String CONTENT = "io.lockstep.replication.client.InodeContent";
  private static final String CONFIRMED = "has confirmed";

  @Test
  @Tag("soak")
  void seedsPass() {
    SEEDS.from(Long.getLong("seed", 1)).assertPass(Integer.getInteger("descriptors.seeds", 1));
  }

  @Test
  void seedsWithHandoversPass() {
    HANDOVERS.from(Long.getLong("seed", 1)).assertPass(Integer.getInteger("descriptors.seeds", 1));
  }

  /** The call also takes the report that fsync owes. */
  private static Patch spending(String condition) {
    return Patch.of(
        CONTENT,
        condition,
        condition + "descriptor.takeLossAtFsync(loss.count()); session.lostWrites().end(inode());");
  }

  @Test
  void findsAFlushThatSpendsTheReport() {
    SEEDS
        .from(39)
        .showing(CONFIRMED)
        .assertFind("flush", spending("if (descriptor.takeLoss(loss.count())) {"));
  }

  @Test
  void findsAWriteThatSpendsTheReport() {
    SEEDS
        .from(22)
        .showing(CONFIRMED)
        .assertFind(
            "write", spending("if (descriptor.takeLossBeforeWrite(loss.count(), offset)) {"));
  }

  @Test
  void findsALaterDescriptorThatHearsNothing() {
    SEEDS
        .from(22)
        .showing("later open")
        .assertFind(
            Patch.of(CONTENT, "descriptor.oweEarlierLoss();", "").and("|| record != null", ""));
  }

  @Test
  @Tag("soak")
  void findsAReaderWriterThatGetsOldBytes() {
    SEEDS
        .from(39)
        .showing("it also writes")
        .assertFind(Patch.of(LockOut.class, "if (isLockedOut(file)) {", "if (false) {"));
  }

  @Test
  void findsALossThatIsForgottenWithItsFile() {
    String forgets = "if (table.find(file.buffer().inode()) != file) {";
    SEEDS
        .from(22)
        .assertFind(
            Patch.of(
                "io.lockstep.replication.client.Housekeeping",
                forgets,
                forgets + "file.shared().session().lostWrites().end(file.buffer().inode());"));
  }

  @Test
  @Tag("soak")
  void findsAFileThatIsForgottenBeforeItsLoss() {
    HANDOVERS
        .from(747)
        .assertFind(
            Patch.of(
                "io.lockstep.replication.client.FileTable",
                "|| entry.content.unsyncedEpoch() != 0",
                ""));
  }

  @Test
  void findsAnOpenDescriptorThatLeavesTheReportToAnother() {
    SEEDS
        .from(128)
        .showing("had no error")
        .assertFind(Patch.of(CONTENT, "descriptor.takeLossAtFsync(loss.count()) ||", ""));
  }

  @Test
  @Tag("soak")
  void findsASuccessorThatForgetsTheRecords() {
    HANDOVERS
        .from(51)
        .assertFind(Patch.of("io.lockstep.fs.handover.LossNotes", "log.put(entry(record));", ""));
  }

  @Test
  @Tag("soak")
  void findsASuccessorThatForgetsClosedFiles() {
    HANDOVERS
        .from(747)
        .assertFind(
            Patch.of(
                "io.lockstep.fs.handover.Handles",
                "closed.note(kept.file.content(), kept.file.set());",
                ""));
  }

  @Test
  void findsAReaderThatIsLockedOut() {
    SEEDS
        .from(22)
        .showing("must not be locked out")
        .assertFind(Patch.of(LockOut.class, "&& file.mode().write() ? lost.find(", "? lost.find("));
  }

  @Test
  void findsALossThatOutlivesATruncation() {
    SEEDS
        .from(22)
        .showing("must end the loss")
        .assertFind(Patch.of(LostWrites.class, "if (find(inode) == before) {", "if (false) {"));
  }
}
