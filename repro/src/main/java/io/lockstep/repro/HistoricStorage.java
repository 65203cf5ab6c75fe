package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.storage.server.ReplicaRules;
import io.lockstep.storage.server.disk.StorageDaemonOptions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.StorageSettings;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.StorageProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Runs a storage daemon with one decision of Longhorn. Immutable. */
public final class HistoricStorage {
  private static final long CHECK_NS = TimeUnit.MILLISECONDS.toNanos(5);

  private HistoricStorage() {}

  /**
   * Returns when the daemon serves.
   *
   * @param report where the replica check says what it has seen, if it is that which is shown: it
   *     then runs all the time. Null if the start of the daemon is shown
   */
  public static void start(
      StorageSettings settings, ReplicaVariant variant, @Nullable Path report, Lifetime lifetime)
      throws IOException, UserError, Outcome {
    StorageProcess.Rules rules;
    if (report != null) {
      rules = new StorageProcess.Rules(new WatchedCheck(variant, report), CHECK_NS);
    } else {
      rules =
          new StorageProcess.Rules(
              variant == ReplicaVariant.LONGHORN_BEFORE
                  ? new TrustsMemory()
                  : ReplicaRules.PRODUCTION,
              StorageDaemonOptions.VERIFY_NS);
    }
    StorageProcess.start(settings, rules, lifetime);
  }
}
