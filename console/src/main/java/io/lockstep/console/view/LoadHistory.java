package io.lockstep.console.view;

import io.lockstep.tools.cli.views.TopView;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The load of the last hour, as {@code top} measures it. Idle volumes take no memory. Immutable.
 */
public final class LoadHistory {
  public static final LoadHistory EMPTY = new LoadHistory(List.of());
  private static final long KEPT_MS = TimeUnit.HOURS.toMillis(1);

  /** Bytes per second, and latencies; those are 0 without operations. */
  public record Point(long atMs, float read, float written, float p50Ms, float p99Ms) {
    private Point plus(Point other) {
      return new Point(
          atMs,
          read + other.read,
          written + other.written,
          Math.max(p50Ms, other.p50Ms),
          Math.max(p99Ms, other.p99Ms));
    }
  }

  private record Moment(Point all, Map<String, Point> volumes) {}

  private final List<Moment> moments;

  private LoadHistory(List<Moment> moments) {
    this.moments = moments;
  }

  public LoadHistory plus(long atMs, List<TopView.VolumeLine> lines) {
    Map<String, Point> volumes = new HashMap<>();
    for (TopView.VolumeLine line : lines) {
      TopView.Load load = line.load();
      if (load.operationsPerSecond() > 0) {
        volumes.put(
            line.volume().intern(),
            new Point(
                atMs,
                (float) load.readBytesPerSecond(),
                (float) load.writtenBytesPerSecond(),
                load.p50Ns() / 1e6f,
                load.p99Ns() / 1e6f));
      }
    }
    Moment now =
        new Moment(volumes.values().stream().reduce(idle(atMs), Point::plus), Map.copyOf(volumes));
    // The clock may have been set back.
    Stream<Moment> kept =
        moments.stream().filter(old -> old.all.atMs > atMs - KEPT_MS && old.all.atMs < atMs);
    return new LoadHistory(Stream.concat(kept, Stream.of(now)).toList());
  }

  /** The bytes of all volumes, and the latency of the slowest. */
  public List<Point> all() {
    return moments.stream().map(Moment::all).toList();
  }

  public List<Point> of(String volume) {
    return moments.stream()
        .map(moment -> moment.volumes.getOrDefault(volume, idle(moment.all.atMs)))
        .toList();
  }

  private static Point idle(long atMs) {
    return new Point(atMs, 0, 0, 0, 0);
  }
}
