package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.simulation.explore.SizeVariant;
import io.lockstep.simulation.work.EarlierLoss;
import io.lockstep.wire.message.AcquireLease;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Request;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Orders of events in which the size of a file could go wrong (I15). Each runs with the rules of
 * production, and without the rule that it needs.
 */
class SizeRacesTest {

  private static final String OLD = "the old content";

  /** A hard mount gives up neither a lease nor a report. */
  private static final UnaryOperator<Variants> GIVING_UP = Variants::withCallTimeouts;

  private UnaryOperator<Variants> settings = UnaryOperator.identity();

  @Test
  void truncationDoesNotOvertakeAnOlderSize() {
    check(
        "oldnew",
        SizeVariant.TWO_SENDERS,
        "old",
        3,
        it -> {
          delayReportOf(it, "old");
          it.holdNoMore();
          it.first.start(file -> file.append("new!").fsync().set(loggedTruncation(6)).fsync());
          it.pass(0.5);
          it.deliver();
          assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
          return it.second.content();
        });
  }

  @Test
  void oldReportAfterARestartOfAllMembersLosesNothing() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      delayReportOf(it, "old");
      it.first.run(file -> file.append("new").fsync());
      it.cutPower();
      it.restorePower();
      it.pass(5);
      it.deliver();
      it.first.mount.host().crash();
      it.holdNoMore();
      it.loseMaster(1);
      it.pass(15);

      assertThat(it.second.content()).isEqualTo("oldnew");
    }
  }

  @Test
  void oldReportDoesNotReplaceASettledSize() {
    check(
        "oldnew",
        SizeVariant.SHARES_TOKEN,
        "old",
        3,
        it -> {
          delayReportOf(it, "old");
          it.first.run(file -> file.append("new").fsync());
          return deliverToTheNextLockd(it);
        });
  }

  @Test
  void oldReportDoesNotReplaceASizeThatSettlingFoundRight() {
    settings = GIVING_UP;
    check(
        "",
        SizeVariant.SKIPS_SAME_SIZE,
        "CORRUPT",
        3,
        it -> {
          // So no newer time gives settling a reason to log.
          it.setMemberClocksBack();
          delayReportOf(it, "old");
          it.hold(Request::hasSetAttributes);
          it.first.start(file -> file.set(loggedTruncation(0)));
          it.pass(0.2);
          it.loseAllButTheOldest();
          return deliverToTheNextLockd(it);
        });
  }

  /** The mount has lost its lease before the next lockd begins, which finds no dirty mark. */
  @Test
  void lateTruncationIsFencedByTheNextLockd() {
    settings = GIVING_UP;
    check(
        "confirmed",
        SizeVariant.NO_FENCE,
        "CORRUPT",
        3,
        it -> {
          it.first.run(file -> file.append("confirmed").fsync());
          it.pass(2);
          it.hold(Request::hasTruncateObject);
          it.first.start(file -> file.truncate(0));
          it.pass(0.2);
          return deliverToTheNextLockd(it);
        });
  }

  @Test
  void bytesThatNoMemberGotLeaveNoSize() {
    check(
        "",
        SizeVariant.REPORTS_BUFFERED,
        "CORRUPT",
        3,
        it -> {
          it.hold(Request::hasWriteObject);
          it.first.run(file -> file.append("lost"));
          it.second.start(file -> {});
          it.pass(0.5);
          it.first.mount.host().crash();
          it.loseMaster(1);
          it.pass(15);
          return contentOrError(it.second);
        });
  }

  /**
   * An older request is open, too, so the master cannot know that the report was given up (P11).
   */
  @Test
  void reportThatWasGivenUpDoesNotReplaceANewerSize() {
    settings = GIVING_UP;
    check(
        "oldnew",
        SizeVariant.FORGETS_REPORT,
        "old",
        1,
        it -> {
          it.first.run(file -> file.append("old").fsync());
          it.loseAnswers(Request::hasSetAttributes);
          it.first.start(file -> file.set(new AttributeChange().mode(0600)));
          it.holdPastTimeout(Request::hasRefreshInodes);
          // The lease must not become idle.
          for (int second = 0; second < 31; second++) {
            it.pass(1);
            it.first.content();
          }
          it.holdNoMore();
          // The report is given up now, and the older request 2 s later.
          it.pass(0.5);
          it.first.run(file -> file.append("new").fsync());
          it.pass(10);
          it.deliver();
          return it.second.content();
        });
  }

  @Test
  void appendAfterAnUndoneTruncationFails() {
    check(
        "WRONG_SIZE: " + OLD,
        SizeVariant.UNCHECKED_FIRST,
        "OK: new old content",
        1,
        it -> {
          truncateWithoutSync(it);
          it.hold(request -> request.hasWriteObject() || request.hasSyncObjects());
          it.second.start(file -> file.append("new").fsync());
          restartUnder(it);
          return it.second.await() + ": " + it.second.content();
        });
  }

  @Test
  void powerCutUndoesNoTruncationThatAnAppendHasFound() {
    check(
        "OK: new",
        SizeVariant.UNSYNCED_LENGTH,
        "OK: new old content",
        1,
        it -> {
          truncateWithoutSync(it);
          it.loseAnswers(Request::hasWriteObject);
          it.second.run(file -> file.append("new"));
          restartUnder(it);
          it.second.start(file -> file.fsync());
          return it.second.await() + ": " + it.second.content();
        });
  }

  @Test
  void fileIsSettledAfterARestartThoughItsHolderWroteNothing() {
    check(
        "OK: " + OLD,
        SizeVariant.TRUSTS_HOLDER,
        "WRONG_SIZE: ",
        1,
        it -> {
          restartUnderAHolder(it);
          it.deliver();
          return readAndAppend(it);
        });
  }

  @Test
  void theNextLockdSettlesItToo() {
    check(
        "OK: " + OLD,
        SizeVariant.TRUSTS_REPORTED,
        "WRONG_SIZE: ",
        1,
        it -> {
          restartUnderAHolder(it);
          it.loseMaster(0.5);
          it.pass(3);
          it.deliver();
          return readAndAppend(it);
        });
  }

  /** The mount can tell no size after it has lost a lease, and nobody recalls the next one. */
  @Test
  void sizeIsKnownThoughTheHolderHasDroppedItsGrant() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> file.append("old").fsync());
      it.first.run(file -> file.append("lost"));
      Request clear =
          Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setOlderThanMs(1)).build();
      it.cluster.ask(it.cluster.masters().leaderAddress(), clear, reply -> {});
      it.pass(0.3);
      AcquireLease.Builder dropped =
          AcquireLease.newBuilder()
              .setInode(it.first.inode())
              .setSet(it.cluster.masters().config().set())
              .setLease(1000)
              .setMode(LeaseMode.EXCLUSIVE);
      it.first.run(file ->
          file.mount.ask(
              Request.newBuilder().setAcquireLease(dropped).build(), Times.DEFAULT.operationNs()));
      it.second.run(
          file -> assertThat(file.mount.vfs().attributes(file.inode()).getSize()).isEqualTo(3));
    }
  }

  @Test
  void repeatedFsyncCoversWhatAnotherMountHasClosedSince() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      it.second.run(file -> file.fsync());
      it.first.run(file -> file.append("closed").files().flush(file.handle()));
      it.second.run(file -> file.fsync());
      it.cutPowerLosingUnsynced();
      it.restorePower();
      assertThat(it.second.content()).isEqualTo("closed");
    }
  }

  private static String readAndAppend(SizeCase it) {
    it.first.run(file -> EarlierLoss.report(file.files(), file.handle()));
    String found = it.first.content();
    it.second.start(file -> file.append("!").fsync());
    return it.second.await() + ": " + found;
  }

  /** The second mount keeps the exclusive lease until the delayed requests arrive. */
  private static void restartUnderAHolder(SizeCase it) {
    truncateWithoutSync(it);
    it.hold(request -> request.hasSetAttributes() || request.hasSyncObjects());
    it.second.start(file -> file.set(new AttributeChange().mode(04755)));
    restartUnder(it);
    it.pass(2);
  }

  @ParameterizedTest(name = "{0} replicas")
  @ValueSource(ints = {1, 3})
  void programThatHasSyncedSurvivesARestartOfAllMembers(int replicas) {
    try (SizeCase it = new SizeCase(1, replicas, Variants.production())) {
      it.second.run(file -> file.append("a").fsync());
      appendThroughARestart(it, "b"); // over the dirty mark of another mount
      appendThroughARestart(it, "c"); // over its own mark
      it.pass(15);
      appendThroughARestart(it, "d"); // without a mark or a lease
      it.first.run(file -> file.append("e").fsync());
      it.cutPower();
      it.loseMaster(1);
      it.restorePower();
      it.first.run(file -> file.append("f!").fsync().truncate(6).fsync());

      assertThat(it.second.content()).isEqualTo("abcdef");
    }
  }

  private static void appendThroughARestart(SizeCase it, String text) {
    it.cutPower();
    it.first.start(file -> file.append(text).fsync());
    it.pass(1);
    it.restorePower();
    assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
  }

  /** The mode makes the truncation wait for the master. */
  private static AttributeChange loggedTruncation(long size) {
    return new AttributeChange().size(size).mode(0600);
  }

  private static void delayReportOf(SizeCase it, String text) {
    it.first.run(file -> file.append(text).fsync());
    it.hold(Request::hasRefreshInodes);
    it.pass(1.3);
  }

  private static String deliverToTheNextLockd(SizeCase it) {
    it.loseMaster(12);
    it.pass(5);
    it.deliver();
    it.pass(1);
    return contentOrError(it.second);
  }

  private static String contentOrError(SizeCase.Program reader) {
    reader.start(file -> file.read(0, 100));
    ErrorCode code = reader.await();
    return code.isOk() ? reader.content() : code.name();
  }

  private static void truncateWithoutSync(SizeCase it) {
    it.first.run(file -> file.append(OLD).fsync());
    it.pass(3);
    it.hold(Request::hasSyncObjects);
    it.first.run(file -> file.truncate(0));
  }

  private static void restartUnder(SizeCase it) {
    it.pass(0.5);
    it.cutPowerLosingUnsynced();
    it.holdNoMore();
    it.restorePower();
  }

  /** Production must be right on rows and on files. */
  private <T> void check(
      T right, SizeVariant mutant, T wrong, int replicas, Function<SizeCase, T> order) {
    for (SmallFiles small : SmallFiles.values()) {
      assertThat(run(small, replicas, SizeVariant.LOCKSTEP, order))
          .as("%s", small)
          .isEqualTo(right);
    }
    // A row hides some mutants, because each synced mark also makes it durable.
    assertThat(run(SmallFiles.IN_FILES, replicas, mutant, order)).as("%s", mutant).isEqualTo(wrong);
  }

  private <T> T run(
      SmallFiles small, int replicas, SizeVariant variant, Function<SizeCase, T> order) {
    Variants variants = settings.apply(PlantedSizeRules.variants(variant.rules()));
    try (SizeCase it = new SizeCase(1, replicas, small.applyTo(variants))) {
      return order.apply(it);
    }
  }
}
