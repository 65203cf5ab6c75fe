package io.lockstep.tools.process;

import io.lockstep.core.IoReason;
import io.lockstep.tools.health.SelfCheck;
import io.lockstep.tools.health.StartWatch;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Leads each way in which a master or storage daemon can end to its {@link SelfCheck}. Immutable.
 */
final class ExitHooks {
  private static final long LAST_S = 15;

  private ExitHooks() {}

  static SelfCheck begin(Path data, @Nullable Path readyFile) {
    SelfCheck check = new SelfCheck(data, readyFile);
    Thread.setDefaultUncaughtExceptionHandler(Fatal.INSTANCE::onUncaught);
    Fatal.INSTANCE.setReadyFile(readyFile);
    Fatal.INSTANCE.beforeHalt(line -> {
      check.onFailure(line);
      check.sayFarewell();
    });
    return check;
  }

  /**
   * Ends the process if it makes no progress before the result is closed.
   *
   * @param last runs before the end
   */
  static StartWatch watchStart(Path data, SelfCheck check, Runnable last) throws IOException {
    return watchStart(data, check, last, _ -> false);
  }

  /**
   * @param mendable is told of a start that damage has stopped; true = the process starts again
   */
  static StartWatch watchStart(
      Path data, SelfCheck check, Runnable last, Predicate<String> mendable) throws IOException {
    return StartWatch.begin(
        data,
        (kind, text) -> {
          try {
            if (kind == DownReason.Kind.DAMAGED && mendable.test(text)) {
              Fatal.INSTANCE.restart(text);
            }
            check.onEnding(kind, text);
            // It may read from a disk that hangs.
            CompletableFuture.runAsync(last).orTimeout(LAST_S, TimeUnit.SECONDS).join();
          } finally {
            Fatal.INSTANCE.halt(text, null);
          }
        });
  }

  static DownReason onFailedStart(SelfCheck check, Exception failure) {
    return check.onFailure(
        failure instanceof IOException known
            ? IoReason.withFile(known)
            : Objects.requireNonNullElse(failure.getMessage(), failure.toString()));
  }
}
