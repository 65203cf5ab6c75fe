package io.lockstep.tools.metrics;

import io.lockstep.wire.master.FileCounts;
import io.lockstep.wire.message.BusyFile;
import io.lockstep.wire.message.BusyFiles;
import io.lockstep.wire.message.FileReport;
import io.lockstep.wire.message.FileWork;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * Turns reports and grants into rates for each file, and picks the highest.
 *
 * <p>A <em>turn</em> is a grant that conflicts with what another mount has had last. Recalls would
 * not show all turns, because a mount may release its lease before the next one asks. Confined to
 * its caller.
 */
final class FileRanking {
  static final int ROWS_MAX = 10;

  record Grant(long inode, long session, boolean exclusive, long atNs) {}

  /** The rates of one file. */
  private static final class Rates {
    final Map<Long, Double> weightBySession = new HashMap<>();
    double operations;
    double readBytes;
    double writtenBytes;
    double turns;

    double weight() {
      return FileCounts.weight(operations, readBytes + writtenBytes);
    }

    BusyFile message(long inode) {
      return BusyFile.newBuilder()
          .setInode(inode)
          .setOperations(operations)
          .setReadBytes(readBytes)
          .setWrittenBytes(writtenBytes)
          .setTurns(turns)
          .addAllSessions(highestFirst(weightBySession, weight -> weight).toList())
          .build();
    }
  }

  /** The last writer of a file, or its readers since then. */
  private static final class Holders {
    final Set<Long> sessions = new HashSet<>();
    boolean written;

    /** Returns the other sessions from which this grant takes the file. */
    List<Long> onGranted(Grant grant) {
      List<Long> losers = List.of();
      if (written || grant.exclusive()) {
        sessions.remove(grant.session());
        losers = List.copyOf(sessions);
        sessions.clear();
        written = grant.exclusive() || losers.isEmpty();
      }
      sessions.add(grant.session());
      return losers;
    }
  }

  private final Map<Long, Rates> byInode = new HashMap<>();

  void addReports(long session, List<FileReport> reports) {
    double seconds = reports.stream().mapToDouble(report -> report.getSpanNs() / 1e9).sum();
    for (FileReport report : reports) {
      for (FileWork work : report.getFilesList()) {
        Rates file = byInode.computeIfAbsent(work.getInode(), _ -> new Rates());
        double before = file.weight();
        file.operations += work.getOperations() / seconds;
        file.readBytes += work.getReadBytes() / seconds;
        file.writtenBytes += work.getWrittenBytes() / seconds;
        file.weightBySession.merge(session, file.weight() - before, Double::sum);
      }
    }
  }

  /**
   * Counts the turns of the last {@code spanNs}. Older grants only show who has had a file before.
   */
  void addGrants(List<Grant> grants, long spanNs, long nowNs) {
    Map<Long, Holders> holders = new HashMap<>();
    for (Grant grant : grants) {
      List<Long> losers =
          holders.computeIfAbsent(grant.inode(), _ -> new Holders()).onGranted(grant);
      if (!losers.isEmpty() && nowNs - grant.atNs() < spanNs) {
        Rates file = byInode.computeIfAbsent(grant.inode(), _ -> new Rates());
        file.turns += 1e9 / spanNs;
        file.weightBySession.putIfAbsent(grant.session(), 0.0);
        losers.forEach(session -> file.weightBySession.putIfAbsent(session, 0.0));
      }
    }
  }

  BusyFiles.Builder message() {
    return BusyFiles.newBuilder()
        .addAllBusiest(top(Rates::weight))
        .addAllChangingHands(top(file -> file.turns));
  }

  private List<BusyFile> top(ToDoubleFunction<Rates> rate) {
    return highestFirst(byInode, rate)
        .limit(ROWS_MAX)
        .filter(inode -> rate.applyAsDouble(byInode.get(inode)) > 0)
        .map(inode -> byInode.get(inode).message(inode))
        .toList();
  }

  private static <T> Stream<Long> highestFirst(Map<Long, T> all, ToDoubleFunction<T> number) {
    return all.entrySet().stream()
        .sorted(Map.Entry.comparingByValue(Comparator.comparingDouble(number).reversed()))
        .map(Map.Entry::getKey);
  }
}
