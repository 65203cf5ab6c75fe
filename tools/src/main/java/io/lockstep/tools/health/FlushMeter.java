package io.lockstep.tools.health;

import io.lockstep.wire.message.FlushSample;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Adds to the time of each test write how busy the disk was. Confined to the thread that probes.
 */
public final class FlushMeter {
  private final BlockDevice device;
  private final Supplier<Map<String, Long>> counters;
  private BlockDevice.Work before;
  private long beforeNs;

  /**
   * @param counters those of the storage daemon, which stand in for a device that is not known
   */
  public FlushMeter(BlockDevice device, Supplier<Map<String, Long>> counters, long nowNs) {
    this.device = device;
    this.counters = counters;
    this.before = work();
    this.beforeNs = nowNs;
  }

  public FlushSample onProbe(long tookNs, long nowNs) {
    BlockDevice.Work now = work();
    double seconds = (nowNs - beforeNs) / 1e9;
    FlushSample sample =
        FlushSample.newBuilder()
            .setTookUs(Math.max(1, TimeUnit.NANOSECONDS.toMicros(tookNs)))
            .setRequestsPerSecond(
                (long) (Math.max(0, now.requests() - before.requests()) / seconds))
            .setBytesPerSecond((long) (Math.max(0, now.bytes() - before.bytes()) / seconds))
            .build();
    before = now;
    beforeNs = nowNs;
    return sample;
  }

  private BlockDevice.Work work() {
    return device
        .work()
        .orElseGet(() ->
            new BlockDevice.Work(
                sum("reads", "writes", "healed_objects"),
                sum("read_bytes", "write_bytes", "healed_bytes")));
  }

  private long sum(String... names) {
    return Stream.of(names).mapToLong(counters.get()::get).sum();
  }
}
