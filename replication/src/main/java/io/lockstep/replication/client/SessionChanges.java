package io.lockstep.replication.client;

import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.PiggybackedLeases;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Tells the files of a mount what happens to its session (P5, P13, P33). Confined to the
 * replication agent, but for what says otherwise.
 */
final class SessionChanges {
  private final MountSession session;
  private final Engine engine;
  private final PiggybackedLeases rides;
  private final Supplier<List<FileWrites>> files;

  /** The newest known term of lockd. */
  private long term;

  SessionChanges(Engine engine, PiggybackedLeases rides, Supplier<List<FileWrites>> files) {
    this.session = engine.session;
    this.engine = engine;
    this.rides = rides;
    this.files = files;
  }

  /** By any thread. */
  void learnSets(SessionReply opened) {
    session.onGrowthTerms(opened.getGrowth());
    session.run(() -> opened.getSetsList().forEach(engine.members.configs()::learn));
  }

  /** By any thread. */
  void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
    boolean extended = session.onRenewed(sentNs, lockdTerm);
    session.run(() -> {
      if (!extended) {
        rides.end();
        // A renewal alone revives no lease that has passed its deadline (P5).
        leases().forEach(FileLease::onExpired);
        session.beginAnew(sentNs);
      }
      learnEpochs(epochs);
      if (lockdTerm != term) {
        term = lockdTerm;
        rides.end();
      }
      if (!extended && session.keepsWork()) {
        engine.leases.report(lockdTerm, this::leases);
      } else {
        engine.leases.onTerm(lockdTerm, this::leases);
      }
    });
  }

  private void learnEpochs(List<SetEpoch> epochs) {
    epochs.forEach(epoch -> engine.members.configs().heardOf(epoch.getSet(), epoch.getEpoch()));
    epochs.forEach(epoch -> engine.members.avoid(epoch.getSet(), epoch.getAvoidedList()));
    engine.transactions.onSilent(
        epochs.stream()
            .filter(SetEpoch::getSilent)
            .map(SetEpoch::getSet)
            .collect(Collectors.toSet()));
  }

  /** By any thread. The session has ended, and all work is lost. */
  void onEnded() {
    session.onEnded();
    rides.end();
    session.run(this::loseWork);
  }

  void onReopened(SessionReply opened, long openedNs) {
    leases().forEach(FileLease::onLost);
    onOpened(opened, openedNs);
  }

  /** The session has ended, and the work waits for its reclaiming session. */
  void onExpired() {
    session.onEnded();
    rides.end();
    files.get().forEach(FileWrites::onExpired);
  }

  void onInherited(SessionReply opened, long openedNs) {
    onExpired();
    onOpened(opened, openedNs);
  }

  void onForfeited() {
    loseWork();
    leases().forEach(FileLease::failWaitingChanges);
  }

  private void loseWork() {
    files.get().forEach(FileWrites::onSessionEnded);
  }

  /** lockd could not clear a lease that it did not have just then. */
  void onCleared() {
    files.get().stream()
        .filter(file -> !session.isLeaseValid() || file.lease().suspension().isSuspended())
        .forEach(FileWrites::onSessionEnded);
  }

  private void onOpened(SessionReply opened, long openedNs) {
    rides.end();
    session.onOpened(openedNs);
    learnSets(opened);
  }

  private List<FileLease> leases() {
    return files.get().stream().map(FileWrites::lease).toList();
  }
}
