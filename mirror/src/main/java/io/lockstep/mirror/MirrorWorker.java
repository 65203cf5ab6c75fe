package io.lockstep.mirror;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountRules;
import io.lockstep.fs.vfs.Threads;
import io.lockstep.replication.session.ReplicationOptions;
import java.util.random.RandomGenerator;

/** Serves one mirrored volume. */
public final class MirrorWorker {
  /** Which volume is served, and by whom. Immutable. */
  public record Options(
      String volume,
      String sourceVolume,
      String host,
      int pid,
      ReplicationOptions replication,
      MountRules rules,
      RandomGenerator random) {}

  public MirrorWorker(
      MasterSession source, MasterSession mirror, Threads threads, Options options) {}

  public void run() throws Outcome {
    throw new Outcome(ErrorCode.NOT_IMPLEMENTED, "rounds are not built yet");
  }

  public void stop() {}
}
