package io.lockstep.metadata.growth;

import io.lockstep.wire.message.DiskMedium;
import io.lockstep.wire.message.FlushSample;
import io.lockstep.wire.message.SlowFlushes;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * Decides which disks are slow, from the test writes that their daemons report. A slow disk takes
 * longer than any sound hard disk, and much longer than its peers, though it is not busy.
 * Immutable.
 */
public final class SlowDisks {
  /** A disk needs so many slow samples, of the {@link Limits#FLUSH_SAMPLES} that it reports. */
  private static final int SLOW_SAMPLES = 4;

  /** Peers need fewer. If all disks get slow at once, one of them is the first to show it. */
  private static final int PEER_SAMPLES = 2;

  private static final long SLOW_US = 200_000;
  private static final int TIMES_PEERS = 5;

  /** Each of these alone can keep a hard disk busy. */
  private static final double BUSY_REQUESTS = 50;

  private static final double BUSY_BYTES = 30 << 20;

  /** A peer with this share of a disk's requests has about the same work. */
  private static final double SAME_WORK = 0.8;

  /**
   * What a running daemon has reported.
   *
   * @param wasSlow the last verdict
   */
  public record Measured(
      UUID daemon,
      String diskClass,
      DiskMedium medium,
      List<FlushSample> samples,
      boolean wasSlow) {}

  private SlowDisks() {}

  /** The slow ones among these disks. */
  public static Map<UUID, SlowFlushes> among(List<Measured> all) {
    List<Measured> known =
        all.stream().filter(disk -> disk.samples.size() >= SLOW_SAMPLES).toList();
    Map<UUID, Long> asPeerUs = new HashMap<>();
    known.forEach(disk -> asPeerUs.put(disk.daemon, reachedUs(disk.samples, PEER_SAMPLES)));
    Map<UUID, SlowFlushes> slow = new HashMap<>();
    for (Measured disk : known) {
      long ownUs = usualUs(disk.samples);
      // A verdict must not flap, nor end because a drain keeps the disk busy.
      long judgedUs = disk.wasSlow ? 2 * ownUs : ownUs;
      if (judgedUs < SLOW_US || known.size() == 1) {
        continue;
      }
      List<Measured> peers = peers(disk, known);
      long[] times = peers.stream().mapToLong(peer -> asPeerUs.get(peer.daemon)).sorted().toArray();
      long peersUs = times[(times.length - 1) / 2];
      if (judgedUs >= TIMES_PEERS * peersUs && (disk.wasSlow || !isBusy(disk, peers))) {
        slow.put(disk.daemon, SlowFlushes.newBuilder().setOwnUs(ownUs).setPeersUs(peersUs).build());
      }
    }
    return slow;
  }

  public static String inWords(SlowFlushes slow) {
    return String.format(
        Locale.ROOT,
        "a flush takes %d ms there, and %.1f ms on the other disks",
        slow.getOwnUs() / 1000,
        slow.getPeersUs() / 1e3);
  }

  /** What most of these test writes have taken at least; 0 if they are too few. */
  public static long usualUs(List<FlushSample> samples) {
    return reachedUs(samples, SLOW_SAMPLES);
  }

  private static long reachedUs(List<FlushSample> samples, int count) {
    long[] times = samples.stream().mapToLong(FlushSample::getTookUs).sorted().toArray();
    return times.length < count ? 0 : times[times.length - count];
  }

  /** The other disks of its class; if there are none, all others. */
  private static List<Measured> peers(Measured disk, List<Measured> all) {
    List<Measured> others =
        all.stream().filter(other -> !other.daemon.equals(disk.daemon)).toList();
    List<Measured> alike =
        others.stream().filter(other -> other.diskClass.equals(disk.diskClass)).toList();
    return alike.isEmpty() ? others : alike;
  }

  /** Many requests are no excuse if a disk of the same kind serves as many, and is fast. */
  private static boolean isBusy(Measured disk, List<Measured> peers) {
    double requests = whileSlowest(disk, FlushSample::getRequestsPerSecond);
    Predicate<Measured> copes =
        peer ->
            peer.medium == disk.medium
                && peer.medium != DiskMedium.UNKNOWN_MEDIUM
                && whileSlowest(peer, FlushSample::getRequestsPerSecond) >= SAME_WORK * requests
                && reachedUs(peer.samples, PEER_SAMPLES) < SLOW_US / TIMES_PEERS;
    return whileSlowest(disk, FlushSample::getBytesPerSecond) >= BUSY_BYTES
        || (requests >= BUSY_REQUESTS && peers.stream().noneMatch(copes));
  }

  private static double whileSlowest(Measured disk, ToLongFunction<FlushSample> work) {
    long usualUs = usualUs(disk.samples);
    return disk.samples.stream()
        .filter(sample -> sample.getTookUs() >= usualUs)
        .mapToLong(work)
        .average()
        .orElseThrow();
  }
}
