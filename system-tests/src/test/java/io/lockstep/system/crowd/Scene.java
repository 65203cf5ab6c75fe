package io.lockstep.system.crowd;

import java.util.Locale;

/** What happens to a crowd, in the order of a run. {@code tools/bench/README.md} describes each. */
enum Scene {
  IDLE(Work::idle),
  WRITE(Work::writeAndSyncAtOnce),
  CREATE(Work::createAtOnce),
  TURNS(Work::createInTurns),
  PYTHON(Work::startPythonTwice),
  DEATHS(Faults::someMountsDie),
  OUTAGE(Faults::networkFails),
  LEADER(Faults::leaderDies),
  LOCKS(Greed::twoMountsTakeLocks),
  FRAMES(Greed::readerBeginsLargeFrames),
  SESSIONS(Greed::readerOpensSessions),
  PATHS(Greed::lockListBesideADeepTree);

  private interface Play {
    void on(Crowd crowd) throws Exception;
  }

  @SuppressWarnings("ImmutableEnumChecker") // References to static methods.
  private final Play play;

  Scene(Play play) {
    this.play = play;
  }

  void play(Crowd crowd) throws Exception {
    play.on(crowd);
  }

  /** Whether it is the work of one party, which is played only beside the largest crowd. */
  boolean isGreedy() {
    return compareTo(LOCKS) >= 0;
  }

  /**
   * An outage outlasts the sessions. Their reclaiming sessions go on with all locks and writes
   * (P32).
   */
  boolean keepsSessions() {
    return this != OUTAGE;
  }

  String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
