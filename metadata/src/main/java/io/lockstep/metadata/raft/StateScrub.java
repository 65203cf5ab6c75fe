package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.metadata.store.Generations;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.StoreChecks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the live store and the newest checkpoint twice a day, so that damage is found while other
 * masters are sound (P38).
 *
 * <p>Each step reads one table file, in the order of their names, and the last step reads the small
 * files. A file that both have through a hard link is read once. The file {@code scrubbed} has the
 * time at which the round began, and the last table file that was sound. It is not synced: if it
 * makes no sense, a new round begins.
 *
 * <p>Confined to its agent, which it blocks while it reads.
 */
final class StateScrub {
  private static final Logger LOG = LoggerFactory.getLogger(StateScrub.class);
  static final long ROUND_NS = TimeUnit.HOURS.toNanos(12);
  static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);
  private static final long IDLE_NS = TimeUnit.MINUTES.toNanos(1);
  private static final String DONE = "done";
  private static final Pattern PLACE = Pattern.compile("([0-9]{1,12}) ([0-9]+\\.sst|done)");

  private final Path file;
  private final Generations live;
  private final Checkpoints checkpoints;
  private final Agent agent;
  private long beganNs;
  private String last = "";

  StateScrub(Path directory, Generations live, Checkpoints checkpoints, Agent agent) {
    this.file = directory.resolve("scrubbed");
    this.live = live;
    this.checkpoints = checkpoints;
    this.agent = agent;
  }

  void start() {
    beganNs = agent.clock().wallTimeNs();
    try {
      Matcher place = PLACE.matcher(Files.readString(file));
      if (place.matches()) {
        beganNs = TimeUnit.SECONDS.toNanos(Long.parseLong(place.group(1)));
        last = place.group(2);
      }
    } catch (IOException e) {
      LOG.debug("the check of the metadata begins anew: {}", IoReason.withFile(e));
    }
    agent.schedule(PAUSE_NS, this::onTimer);
  }

  private void onTimer() {
    long nowNs = agent.clock().wallTimeNs();
    if (last.equals(DONE) && (nowNs < beganNs || nowNs - beganNs >= ROUND_NS)) {
      beganNs = nowNs;
      last = "";
    }
    boolean goesOn = !last.equals(DONE) && checkpoints.health().damage() == null && tryStep();
    agent.schedule(goesOn ? PAUSE_NS : IDLE_NS, this::onTimer);
  }

  private boolean tryStep() {
    try {
      Checkpoint newest = checkpoints.newest();
      List<Path> next = nextTables();
      try {
        check(next, newest);
      } catch (IOException e) {
        // A compaction or a newer checkpoint may have deleted what was being read.
        if (Objects.equals(newest, checkpoints.newest()) && next.equals(nextTables())) {
          throw e;
        }
        return true;
      }
      last = next.isEmpty() ? DONE : name(next.getFirst());
      // A bad sector in the former file must not hinder the write.
      Files.deleteIfExists(file);
      Files.writeString(file, TimeUnit.NANOSECONDS.toSeconds(beganNs) + " " + last);
      return true;
    } catch (MasterDamage e) {
      checkpoints.health().onFailure(e);
    } catch (IOException e) {
      LOG.warn("cannot check the metadata, will retry: {}", IoReason.withFile(e));
    }
    return false;
  }

  private void check(List<Path> tables, @Nullable Checkpoint newest) throws IOException {
    if (tables.isEmpty()) {
      live.current().checkSmallFiles();
      if (newest != null) {
        newest.checkStructure();
      }
      return;
    }
    StoreChecks.checkTableOnDisk(tables.get(0));
    if (tables.size() > 1 && !Files.isSameFile(tables.get(0), tables.get(1))) {
      StoreChecks.checkTableOnDisk(tables.get(1));
    }
  }

  /**
   * The table files with the next name: that of the live store, that of the checkpoint, or both.
   */
  private List<Path> nextTables() throws IOException {
    List<Path> files = new ArrayList<>(live.current().tables());
    Checkpoint newest = checkpoints.newest();
    if (newest != null && Files.exists(newest.path())) {
      files.addAll(DurableFiles.list(newest.path()));
    }
    Map.Entry<String, List<Path>> next =
        files.stream()
            .filter(StoreChecks::isTable)
            .collect(Collectors.groupingBy(StateScrub::name, TreeMap::new, Collectors.toList()))
            .higherEntry(last);
    return next == null ? List.of() : next.getValue();
  }

  private static String name(Path file) {
    return String.valueOf(file.getFileName());
  }
}
