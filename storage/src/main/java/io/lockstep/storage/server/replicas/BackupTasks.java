package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.storage.backups.BackupDirectory;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.StoreBackupPart;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the work of the {@link BackupDirectory} on the I/O threads, one task at a time (P53). A
 * failure concerns only the backup: the leader tries again, and replicas are not affected. Any
 * thread may call it; an atomic flag guards the directory.
 */
public final class BackupTasks {
  private static final Logger LOG = LoggerFactory.getLogger(BackupTasks.class);

  /** An idle cluster gets no new backups, so its newest one must not rot unnoticed. */
  private static final long CHECK_NS = TimeUnit.DAYS.toNanos(1);

  private interface Task {
    void run() throws IOException, Outcome;
  }

  private final DaemonContext context;
  private final BackupDirectory backups;
  private final AtomicBoolean busy = new AtomicBoolean();
  private volatile boolean checked;

  public BackupTasks(DaemonContext context) {
    this.context = context;
    this.backups = new BackupDirectory(context.data().root(), context.space());
  }

  /** Checks the backups now, and then daily. */
  public void start() {
    run(
        backups::check,
        result -> {
          if (!Replies.isOk(result)) {
            LOG.warn("the metadata backups were not checked: {}", result.getMessage());
          }
          checked = true;
        });
    context.control().schedule(CHECK_NS, this::start);
  }

  /** The leader sends backups only to daemons that name their newest one. */
  void describe(DaemonHeartbeat.Builder heartbeat) {
    if (checked && takesBackups()) {
      heartbeat.setNewestBackup(backups.newest());
    }
  }

  public void store(StoreBackupPart part, Consumer<Reply> then) {
    if (takesBackups()) {
      run(() -> backups.store(part, context.nowNs()), then);
    } else {
      then.accept(Replies.failure(ErrorCode.BUSY, "this daemon is not at feature level 7 yet"));
    }
  }

  private boolean takesBackups() {
    return context.data().level() >= FeatureLevel.SEVENTH;
  }

  private void run(Task task, Consumer<Reply> then) {
    if (!busy.compareAndSet(false, true)) {
      then.accept(Replies.failure(ErrorCode.BUSY, "the disk is busy with another backup"));
    } else if (!context.onIo(() -> then.accept(result(task)))) {
      then.accept(Replies.failure(ErrorCode.CLOSING, "the storage daemon is closing"));
    }
  }

  private Reply result(Task task) {
    try {
      task.run();
      return Replies.OK;
    } catch (IOException e) {
      return Replies.failure(StoreFailure.code(e), IoReason.withFile(e));
    } catch (Outcome e) {
      return Replies.failure(e.code(), e.getMessage());
    } finally {
      busy.set(false);
    }
  }
}
