package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.DamageNote;
import io.lockstep.storage.server.disk.DaemonContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The two steps by which a daemon gives up a damaged database (P36). Each ends the run. Confined to
 * the control agent.
 */
public record DatabaseReset(DaemonContext context) {
  /** A run that ends with this code wants the next one to begin at once. */
  public static final ErrorCode RESTART = ErrorCode.CLOSING;

  /** What is wrong with the database; empty if nothing. */
  String damage() {
    return context.db().damage();
  }

  /** Makes the next run leave the database closed. Returns why this run ends. */
  Outcome stepDown() {
    String text = "the database is damaged: " + finding();
    try {
      new DamageNote(context.data().database()).write(finding());
      return new Outcome(RESTART, text);
    } catch (IOException e) {
      return new Outcome(ErrorCode.IO_ERROR, text + "; " + IoReason.withFile(e));
    }
  }

  /**
   * Called after the readmission. The database goes first: after a crash, replicas without a
   * database count as damage again, while a database without its replicas might open.
   */
  Outcome putAside() throws IOException {
    for (Path part : List.of(context.data().database(), context.directories().root())) {
      if (Files.exists(part)) {
        new QuarantineTasks(context).take(part, "the database was damaged: " + finding());
      }
    }
    return new Outcome(RESTART, "the damaged database is in quarantine, and the rebuild can begin");
  }

  /** Without the advice that may follow. */
  String finding() {
    return context.db().damage().lines().findFirst().orElse("");
  }
}
