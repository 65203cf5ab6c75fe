package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.storage.directory.Quarantine;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ListQuarantineReply;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fills and lists the quarantine of a daemon, and empties it as time passes. Immutable. */
public final class QuarantineTasks {
  private static final Logger LOG = LoggerFactory.getLogger(QuarantineTasks.class);

  private final DaemonContext context;

  public QuarantineTasks(DaemonContext context) {
    this.context = context;
  }

  /** Moves a file or directory to quarantine. Blocks; any thread. */
  public void take(Path found, String reason) throws IOException {
    Path kept =
        context
            .directories()
            .quarantine()
            .take(found, reason, context.control().clock().wallTimeNs());
    context.counters().quarantined.increment();
    LOG.warn("{}: {}; moved to {}", found, reason, kept);
  }

  /** The same for the file of an object that has no record. */
  public void takeObject(ObjectKey key) throws IOException {
    take(
        context.directories().object(key),
        "no record of this object in set " + Long.toHexString(key.set()));
  }

  /** The same for a file that heal replaces. */
  public void takeUnusable(ObjectKey key) throws IOException {
    take(context.directories().object(key), "it cannot be opened, or its shared blocks are lost");
  }

  /** The same for a file that only an old copy has. */
  public void takeOutdated(ObjectKey key) throws IOException {
    take(context.directories().object(key), "the replicas in step do not have this object");
  }

  /** The same for a file that an inline object would replace. */
  public void takeHidden(ObjectKey key) throws IOException {
    take(context.directories().object(key), "the database has a shorter version of this object");
  }

  /** Deletes what was put aside long enough ago. Called every hour. */
  public void onHour() {
    long hours = TimeUnit.NANOSECONDS.toHours(context.options().upkeep().quarantineNs());
    context.onIo(() -> {
      try {
        for (String deleted : context.directories().quarantine().onHour(hours)) {
          LOG.info("deleted from quarantine: {}", deleted);
        }
      } catch (IOException e) {
        LOG.warn("the quarantine cannot be emptied: {}", e.toString());
      }
    });
  }

  /** Answers what is in quarantine, and why. Runs on an I/O thread. */
  public void list(Responder responder) {
    ListQuarantineReply.Builder reply = ListQuarantineReply.newBuilder();
    long nowNs = context.control().clock().wallTimeNs();
    long keptNs = context.options().upkeep().quarantineNs();
    try {
      for (Quarantine.Entry entry : context.directories().quarantine().list()) {
        reply.addRows(
            ListQuarantineReply.Row.newBuilder()
                .setName(entry.path().toString())
                .setReason(entry.reason())
                .setBytes(entry.bytes())
                .setSinceMs(TimeUnit.NANOSECONDS.toMillis(entry.sinceNs()))
                .setUntilMs(
                    TimeUnit.NANOSECONDS.toMillis(
                        nowNs + keptNs - TimeUnit.HOURS.toNanos(entry.hours()))));
      }
      responder.reply(Reply.newBuilder().setListQuarantine(reply).build());
    } catch (IOException e) {
      responder.fail(ErrorCode.IO_ERROR, IoReason.withFile(e));
    }
  }
}
