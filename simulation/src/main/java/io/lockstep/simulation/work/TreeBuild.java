package io.lockstep.simulation.work;

import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.cluster.MountNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * What one application does in a directory of its own, step by step, and how far it has come. After
 * each step the directory has a known state. Whatever any mount sees there must be the state after
 * some step that is not older than the last answered one (P18). Confined to the thread of the
 * simulation.
 */
final class TreeBuild {
  static final int MODE_AT_FIRST = 0600;
  static final int MODE_AT_LAST = 0644;

  enum Kind {
    /** Creates the file and leaves it open. */
    CREATE,
    /** Writes its number into it, and closes it. */
    WRITE,
    CHMOD,
    UNLINK
  }

  record Step(Kind kind, int file) {}

  /** A file after some steps. */
  record State(int mode, boolean written) {}

  final String name;
  final long directory;
  final List<Step> steps = new ArrayList<>();

  private final MountNode mount;
  private final long session;
  private final long startNs;

  /** How many steps have begun, have returned, and have an fsync of the directory behind them. */
  int begun;

  int answered;
  int synced;

  /** Begins in a directory that the mount has made under this session. */
  TreeBuild(String name, long directory, MountNode mount, long session, Random chance) {
    this.name = name;
    this.directory = directory;
    this.mount = mount;
    this.session = session;
    this.startNs = mount.host().time().nowNs();
    int files = 3 + chance.nextInt(8);
    for (int file = 1; file <= files; file++) {
      steps.add(new Step(Kind.CREATE, file));
      steps.add(new Step(Kind.WRITE, file));
      steps.add(new Step(Kind.CHMOD, file));
      if (file > 2 && chance.nextInt(3) == 0) {
        steps.add(new Step(Kind.UNLINK, file - 2));
      }
    }
  }

  /** The files after this many steps, by number. */
  Map<Integer, State> after(int count) {
    Map<Integer, State> files = new TreeMap<>();
    for (Step step : steps.subList(0, count)) {
      switch (step.kind) {
        case CREATE -> files.put(step.file, new State(MODE_AT_FIRST, false));
        case WRITE -> files.put(step.file, new State(MODE_AT_FIRST, true));
        case CHMOD -> files.put(step.file, new State(MODE_AT_LAST, true));
        case UNLINK -> files.remove(step.file);
      }
    }
    return files;
  }

  /** Whether {@code seen} is true after some number of steps from {@code least} to those begun. */
  boolean mayShow(int least, Predicate<Map<Integer, State>> seen) {
    return mayShow(least, begun, seen);
  }

  boolean mayShow(int least, int most, Predicate<Map<Integer, State>> seen) {
    return IntStream.rangeClosed(least, most)
        .boxed()
        .flatMap(count -> withSkips(count).stream())
        .anyMatch(seen);
  }

  /** The files after this many steps, with each choice of skipped late unlinks (P32). */
  private List<Map<Integer, State>> withSkips(int count) {
    List<Map<Integer, State>> choices = new ArrayList<>(List.of(after(count)));
    for (Step step : steps.subList(Math.min(synced, count), count)) {
      if (step.kind == Kind.UNLINK
          && mount.lapses().hasRemovedLate(directory, String.valueOf(step.file), session)) {
        for (Map<Integer, State> without : List.copyOf(choices)) {
          Map<Integer, State> with = new TreeMap<>(without);
          with.put(step.file, new State(MODE_AT_LAST, true));
          choices.add(with);
        }
      }
    }
    return choices;
  }

  /** Notes what the directory may hold in a snapshot that is cut now. */
  SnapshotImage.Expectation atCut() {
    int durable = synced;
    int returned = answered;
    int most = begun;
    return image -> {
      Map<Integer, State> found = filesIn(image);
      boolean right =
          mayShow(
              mayHaveLostNames() ? durable : returned,
              most,
              files ->
                  mayHaveLostBytes() ? modes(files).equals(modes(found)) : files.equals(found));
      image.require(right, name, "has " + found + " after " + returned + " steps");
    };
  }

  private Map<Integer, State> filesIn(SnapshotImage image) {
    Map<Integer, State> files = new TreeMap<>();
    image
        .entries()
        .forEach((path, entry) -> {
          if (path.contains("/" + name + "/")) {
            int file = Integer.parseInt(path.substring(path.lastIndexOf('/') + 1));
            boolean written = entry.bytes().asReadOnlyByteBuffer().equals(Records.fill(file, 1));
            files.put(file, new State(entry.mode(), written));
          }
        });
    return files;
  }

  private static Map<Integer, Integer> modes(Map<Integer, State> files) {
    return files.keySet().stream()
        .collect(Collectors.toMap(file -> file, file -> files.get(file).mode));
  }

  boolean isOn(MountNode other) {
    return mount == other;
  }

  /** Whether its session has ended, so that what it has not synced may be lost. */
  boolean mayHaveLostNames() {
    return !mount.isMounted() || mount.session() != session;
  }

  boolean mayHaveLostBytes() {
    return mayHaveLostNames() || mount.losses() > 0 || mount.lapses().hasAnySince(startNs);
  }
}
