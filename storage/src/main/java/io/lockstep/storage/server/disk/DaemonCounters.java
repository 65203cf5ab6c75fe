package io.lockstep.storage.server.disk;

import io.lockstep.core.Limits;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.wire.message.FlushSample;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;

/** The counters of a storage daemon since its start. Guarded by its atomic fields. */
public final class DaemonCounters {
  public final ObjectTable.Counters objects = new ObjectTable.Counters();
  public final LongAdder writes = new LongAdder();
  public final LongAdder writeBytes = new LongAdder();
  public final LongAdder relayedBytes = new LongAdder();
  public final LongAdder reads = new LongAdder();
  public final LongAdder readBytes = new LongAdder();
  public final LongAdder syncs = new LongAdder();
  public final LongAdder markCommits = new LongAdder();
  final LongAdder staleEpochs = new LongAdder();
  public final LongAdder staleTokens = new LongAdder();
  public final LongAdder busy = new LongAdder();
  public final LongAdder badRequests = new LongAdder();
  public final LongAdder healedObjects = new LongAdder();
  public final LongAdder healedBytes = new LongAdder();
  public final LongAdder compactedBytes = new LongAdder();
  public final LongAdder settledObjects = new LongAdder();
  public final LongAdder quarantined = new LongAdder();

  private final AtomicReference<List<FlushSample>> flushes = new AtomicReference<>(List.of());

  /** Whether clients have waited for each other since the last heartbeat (P46). */
  public final AtomicBoolean crowded = new AtomicBoolean();

  public DaemonCounters() {}

  public void onFlush(FlushSample sample) {
    flushes.updateAndGet(old ->
        Stream.concat(old.stream(), Stream.of(sample))
            .skip(old.size() < Limits.FLUSH_SAMPLES ? 0 : 1)
            .toList());
  }

  /** The latest test writes on the disk, oldest first. */
  public List<FlushSample> flushes() {
    return flushes.get();
  }

  public void onWrite(long bytes) {
    writes.increment();
    writeBytes.add(bytes);
  }

  /** Name to value, for metrics and status. */
  public Map<String, Long> snapshot() {
    Map<String, Long> values = new LinkedHashMap<>();
    values.put("writes", writes.sum());
    values.put("write_bytes", writeBytes.sum());
    values.put("relayed_bytes", relayedBytes.sum());
    values.put("reads", reads.sum());
    values.put("read_bytes", readBytes.sum());
    values.put("syncs", syncs.sum());
    values.put("mark_commits", markCommits.sum());
    values.put("stale_epochs", staleEpochs.sum());
    values.put("stale_tokens", staleTokens.sum());
    values.put("busy", busy.sum());
    values.put("bad_requests", badRequests.sum());
    values.put("healed_objects", healedObjects.sum());
    values.put("healed_bytes", healedBytes.sum());
    values.put("compacted_bytes", compactedBytes.sum());
    values.put("settled_objects", settledObjects.sum());
    values.put("quarantined", quarantined.sum());
    values.put("corrupt_blocks", objects.corruptBlocks.sum());
    values.put("stopped_objects", objects.stoppedObjects.sum());
    values.put("open_files", objects.openFiles.sum());
    values.put("taken_ranges", objects.takenRanges.sum());
    return values;
  }
}
