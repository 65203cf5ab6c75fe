package io.lockstep.metadata.server.backups;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Life;
import io.lockstep.metadata.backup.RowWriter;
import io.lockstep.metadata.catalogue.LastChanges;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.MasterRaft;
import io.lockstep.metadata.server.context.FanOut;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AutomaticBackup;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StoreBackupPart;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * One automatic backup on its way from a pinned state to the storage daemons. A query thread reads
 * a block of rows, all daemons get it, and only then is the next one read. A daemon that fails gets
 * no more. Confined to the master agent, but for {@link #read}.
 */
final class BackupTransfer {
  private static final int PART_BYTES_MAX = 256 << 10;
  private static final int DAEMONS_AT_ONCE = 8;

  /** A part may wait for a sync on a busy disk. */
  private static final long PART_NS = TimeUnit.SECONDS.toNanos(20);

  private final MasterContext context;
  private final QueryThreads threads;
  private final AutomaticBackup backup;
  private final RowWriter writer;
  private final Life pin;
  private final Map<UUID, Reply> results = new TreeMap<>();
  private final Consumer<Map<UUID, Reply>> then;
  private long offset;

  /**
   * @param state closed by this run
   * @param then gets the result for each daemon, unless the lead ends before
   */
  BackupTransfer(
      MasterContext context,
      QueryThreads threads,
      KvStore.Snapshot state,
      long cluster,
      List<UUID> daemons,
      Consumer<Map<UUID, Reply>> then) {
    this.context = context;
    this.threads = threads;
    this.then = then;
    this.pin = new Life("an automatic backup", state::close);
    // The state of a modelled log does not name its last entry.
    long index =
        Math.max(MasterRaft.appliedIndex(state), Math.max(1, LastChanges.of(state).index()));
    long takenNs = context.wallTimeNs();
    this.writer = new RowWriter(state, cluster, index, takenNs);
    this.backup =
        AutomaticBackup.newBuilder()
            .setIndex(index)
            .setTakenSeconds(TimeUnit.NANOSECONDS.toSeconds(takenNs))
            .build();
    daemons.forEach(daemon -> results.put(daemon, Replies.OK));
  }

  void start() {
    step();
  }

  /** Gives the state back as soon as no thread reads it. */
  void close() {
    pin.close();
  }

  private void step() {
    threads.execute(
        0, this::read, code -> context.enter(() -> fail(code, "the leader is overloaded")));
  }

  /** On a query thread. */
  private void read() {
    Life.Use use = pin.tryEnter("a step").orElse(null);
    if (use == null) {
      return;
    }
    try (use) {
      ByteString bytes = writer.step();
      boolean last = writer.isDone();
      context.enter(() -> send(bytes, last));
    } catch (IOException | RocksKvStore.StoreFailure e) {
      // No caller needs these rows, and this master may be the only one. Its scrub decides (P38).
      context.enter(() -> fail(ErrorCode.IO_ERROR, e.getMessage()));
    }
  }

  private void send(ByteString bytes, boolean last) {
    ByteString content = bytes.substring(0, Math.min(bytes.size(), PART_BYTES_MAX));
    ByteString rest = bytes.substring(content.size());
    StoreBackupPart.Builder part = StoreBackupPart.newBuilder().setBackup(backup).setOffset(offset);
    part.setContent(content).setLast(last && rest.isEmpty());
    Request request = Request.newBuilder().setStoreBackupPart(part).build();
    offset += content.size();
    FanOut.run(
        receivers(),
        DAEMONS_AT_ONCE,
        (daemon, done) ->
            context.ask(
                daemon,
                request,
                PART_NS,
                reply -> {
                  results.put(daemon, reply);
                  done.accept(Replies.OK);
                }),
        _ -> {
          if (part.getLast() || receivers().isEmpty()) {
            end();
          } else if (rest.isEmpty()) {
            step();
          } else {
            send(rest, last);
          }
        });
  }

  private List<UUID> receivers() {
    return results.keySet().stream().filter(daemon -> Replies.isOk(results.get(daemon))).toList();
  }

  private void fail(ErrorCode code, String why) {
    receivers().forEach(daemon -> results.put(daemon, Replies.failure(code, why)));
    end();
  }

  private void end() {
    close();
    then.accept(results);
  }
}
