package io.lockstep.metadata.raft;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicReference;

/** The machine of one real master, with the faults that it has now. Any thread may read it. */
final class FaultyMachine {
  final LogDisk disk = new LogDisk();

  /** Holds all messages to this master, and each of its threads that calls the log. */
  final Valve pause = new Valve();

  /** Holds the one thread that {@link #pauseBefore} has chosen. */
  final Valve threadPause = new Valve();

  /** Whether its master runs, and has power. */
  volatile boolean up;

  /** Whether all messages from it and to it are lost. */
  volatile boolean cutOff;

  private final AtomicReference<String> pausedCall = new AtomicReference<>();
  private volatile RatisHooks ratis;

  void onStarted(MasterRaft master) throws IOException {
    ratis = RatisHooks.of(master);
    disk.attach(ratis);
    ratis.beforeEachCall(name -> {
      pause.pass();
      String wanted = pausedCall.get();
      if (name.equals(wanted) && pausedCall.compareAndSet(wanted, null)) {
        threadPause.pass();
      }
    });
    up = true;
  }

  RatisHooks ratis() {
    return ratis;
  }

  long term() {
    return ratis.division().getInfo().getCurrentTerm();
  }

  /** Pauses the next thread that calls this method of Ratis' log. */
  void pauseBefore(String method) {
    threadPause.close();
    pausedCall.set(method);
  }

  /** Ends all faults but a power cut. */
  void heal() {
    cutOff = false;
    pause.open();
    threadPause.open();
    disk.stall.open();
  }
}
