package io.lockstep.simulation.check;

import io.lockstep.simulation.check.FileChange.Promise;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Records what applications did and saw, and checks it against what they were promised. A file
 * consists of cells, each of which is a register, or of appended records ({@link AppendHistory}).
 * Names, locks and files under close-to-open have their own histories: {@link NameHistory}, {@link
 * LockHistory} and {@link CloseToOpenHistory}.
 *
 * <p>A change whose fsync succeeded must survive everything. A change whose flush or close
 * succeeded must survive its client. Other changes may be lost with their client.
 *
 * <p>Confined to its owner.
 */
public final class History {
  /** A write that fills cells with one number, or a truncation that cuts them off. */
  public static final class Write extends FileChange {
    private final int firstCell;
    private final int cells;
    private final boolean cut;
    private long failedNs = RegisterHistory.NEVER;

    private Write(
        int value, String who, String file, int firstCell, int cells, boolean cut, long startNs) {
      super(value, who, file, startNs);
      this.firstCell = firstCell;
      this.cells = cells;
      this.cut = cut;
    }
  }

  private record Read(String who, String file, int cell, int value, long startNs, long endNs) {}

  private final List<Write> writes = new ArrayList<>();
  private final List<Read> reads = new ArrayList<>();
  private final List<Violation> torn = new ArrayList<>();
  private final LateWrites late = new LateWrites();
  private final AppendHistory appends = new AppendHistory(this::open, late);
  private final List<FileModel> models = new ArrayList<>();
  private final Map<String, ImageModel> images = new TreeMap<>();
  private final List<Consumer<Blackout>> blackoutListeners = new ArrayList<>();
  private final NameHistory names = new NameHistory();
  private final LockHistory locks = new LockHistory();
  private final CloseToOpenHistory loose = new CloseToOpenHistory();

  /** By client and file: what may still be lost, or is not yet durable. */
  private final Map<String, Map<String, List<FileChange>>> open = new TreeMap<>();

  private int lastValue;

  public AppendHistory appends() {
    return appends;
  }

  public NameHistory names() {
    return names;
  }

  public LockHistory locks() {
    return locks;
  }

  public CloseToOpenHistory loose() {
    return loose;
  }

  /** The model of a new, empty file that gets one call at a time. */
  public FileModel newFile(String name) {
    FileModel model = new FileModel(name);
    models.add(model);
    return model;
  }

  /** The model of a file that gets scattered writes. */
  public ImageModel image(String name) {
    return images.computeIfAbsent(name, _ -> new ImageModel(name, this::open));
  }

  /** Notes what the files that have a model may hold in a snapshot that is cut now. */
  public SnapshotImage.Expectation atCut() {
    int known = models.size();
    List<SnapshotImage.Expectation> files =
        Stream.concat(
                models.stream().map(FileModel::atCut),
                images.values().stream().map(ImageModel::atCut))
            .toList();
    return image -> {
      files.forEach(file -> file.judge(image));
      for (FileModel later : models.subList(known, models.size())) {
        image.require(!image.has(later.name()), later.name(), "exists before its creation");
      }
    };
  }

  // ---- recording

  /** A number that nothing else in this history has. */
  int newValue() {
    return ++lastValue;
  }

  private void open(FileChange change) {
    open.computeIfAbsent(change.who, _ -> new TreeMap<>())
        .computeIfAbsent(change.file, _ -> new ArrayList<>())
        .add(change);
  }

  /** A write begins; its value is a number that no other has. */
  public Write begin(String who, String file, int firstCell, int cells, long nowNs) {
    return begin(new Write(newValue(), who, file, firstCell, cells, false, nowNs));
  }

  /** A truncation begins that leaves zeros in these cells, whether the file ends there or not. */
  public Write beginCut(String who, String file, int firstCell, int cells, long nowNs) {
    return begin(new Write(newValue(), who, file, firstCell, cells, true, nowNs));
  }

  private Write begin(Write write) {
    writes.add(write);
    open(write);
    return write;
  }

  /** The change returned without an error. Without this call its outcome is unknown. */
  public void end(FileChange change, Promise promise, long nowNs) {
    change.end(promise, nowNs);
  }

  /** A truncation returned an error, or its client has died. It may happen until it is fenced. */
  public void failed(Write cut, long nowNs) {
    cut.failedNs = nowNs;
  }

  /** A cell was read; 0 = as if never written. */
  public void read(String who, String file, int cell, int value, long startNs, long endNs) {
    reads.add(new Read(who, file, cell, value, startNs, endNs));
  }

  /** Whether a write of this client that has returned was in this cell between these times. */
  public boolean wasWriting(String who, String file, int cell, long fromNs, long toNs) {
    return writes.stream()
        .filter(write -> write.who.equals(who) && write.file.equals(file))
        .filter(write -> write.firstCell <= cell && cell < write.firstCell + write.cells)
        .anyMatch(write -> write.isDone() && write.startNs <= toNs && fromNs <= write.endNs());
  }

  /** A cell held what nobody wrote. */
  public void torn(String who, String file, int cell, long nowNs) {
    torn.add(
        new Violation(
            name(file, cell),
            who + " read what nobody wrote, or a mix, at " + RegisterHistory.time(nowNs)));
  }

  public int reads() {
    return reads.size();
  }

  public int writes() {
    return writes.size();
  }

  /**
   * A flush or fsync of the file succeeded. It covers the changes of {@code who} that began after
   * this descriptor was opened and ended before the call began. An fsync also covers those that
   * other clients have flushed.
   */
  public void kept(String who, String file, Promise promise, long openedNs, long beganNs) {
    if (promise == Promise.DURABLE) {
      open.keySet().stream()
          .flatMap(client -> open(client, file).stream())
          .filter(change -> change.isReceived() && change.endNs() <= beganNs)
          .forEach(change -> change.onKept(promise));
    }
    Iterator<FileChange> each = open(who, file).iterator();
    while (each.hasNext()) {
      FileChange change = each.next();
      if (change.isDone() && change.startNs >= openedNs && change.endNs() <= beganNs) {
        change.onKept(promise);
      }
      if (change.isSettled()) {
        each.remove();
      }
    }
  }

  private List<FileChange> open(String who, String file) {
    return open.getOrDefault(who, Map.of()).getOrDefault(file, new ArrayList<>());
  }

  /**
   * The client {@code who} died or got EIO. Its changes that were only accepted may be lost.
   *
   * @param file null = all
   */
  public void lost(String who, String file, long nowNs) {
    if (file != null) {
      open(who, file).forEach(change -> change.onLost(nowNs));
    } else {
      open.getOrDefault(who, Map.of())
          .values()
          .forEach(all -> all.forEach(change -> change.onLost(nowNs)));
    }
  }

  /** A hard mount has lost its leases on these files, so its unsent changes may arrive late. */
  public void lapsed(String who, Predicate<String> files, long nowNs) {
    models.stream()
        .filter(model -> model.hasUnconfirmed() && files.test(model.name()))
        .forEach(model -> model.onLapsed(who));
    open.getOrDefault(who, Map.of()).entrySet().stream()
        .filter(file -> files.test(file.getKey()))
        .forEach(file -> file.getValue().forEach(change -> late.onLapsed(change, nowNs)));
  }

  /** A flush or fsync has succeeded, so no earlier change of that client is late any more. */
  public void sent(String who, String file, long beganNs, long nowNs) {
    late.onSent(who, file, beganNs, nowNs);
  }

  /** No replica in step was left running: every change that is not durable may be lost. */
  public void blackout(long nowNs) {
    blackout(Blackout.TOTAL, nowNs);
  }

  /** The same for some files only. */
  public void blackout(Blackout blackout, long nowNs) {
    models.stream()
        .filter(model -> model.hasUnconfirmed() && blackout.hits(model.name()))
        .forEach(FileModel::onBlackout);
    open.values().stream()
        .flatMap(files -> files.entrySet().stream())
        .filter(file -> blackout.hits(file.getKey()))
        .forEach(file -> file.getValue().forEach(change -> change.onBlackout(nowNs)));
    blackoutListeners.forEach(listener -> listener.accept(blackout));
  }

  /** Tells a model outside of this history about each blackout. */
  public void listen(Consumer<Blackout> listener) {
    blackoutListeners.add(listener);
  }

  // ---- checking

  /** All violations; empty if there are none. */
  public List<Violation> violations() {
    List<Violation> violations = new ArrayList<>(torn);
    registers()
        .forEach((name, register) -> {
          String problem = register.problem();
          if (problem != null) {
            violations.add(new Violation(name, problem));
          }
        });
    models.forEach(model -> model.violation().ifPresent(violations::add));
    violations.addAll(appends.violations());
    violations.addAll(names.violations());
    violations.addAll(locks.violations());
    violations.addAll(loose.violations());
    return violations;
  }

  /** What was done to one cell. */
  private static final class Cell {
    final RegisterHistory register = new RegisterHistory();
    final List<Write> writes = new ArrayList<>();

    /** Those that found the value of a write that stays. */
    final List<Read> reads = new ArrayList<>();
  }

  private Map<String, RegisterHistory> registers() {
    Map<String, Map<Integer, Cell>> files = new TreeMap<>();
    for (Write write : writes) {
      for (int number = write.firstCell; number < write.firstCell + write.cells; number++) {
        Cell cell = cell(files, write.file, number);
        cell.writes.add(write);
        long endNs = write.stays() ? write.endNs() : RegisterHistory.NEVER;
        cell.register.write(write.value(), write.startNs, endNs);
      }
    }
    List<Read> dated =
        reads.stream().map(read -> backdated(cell(files, read.file, read.cell), read)).toList();
    for (Read read : dated) {
      Write found = writtenBy(read);
      if (found != null && found.stays()) {
        cell(files, read.file, read.cell).reads.add(read);
      }
    }
    for (Read read : dated) {
      Cell cell = cell(files, read.file, read.cell);
      if (counts(read) && (read.value != RegisterHistory.INITIAL || !mayBeCut(cell, read))) {
        cell.register.read(read.value, read.startNs, read.endNs);
      }
    }
    Map<String, RegisterHistory> all = new TreeMap<>();
    files.forEach((file, cells) ->
        cells.forEach((number, cell) -> all.put(name(file, number), cell.register)));
    return all;
  }

  /** A read that may miss late writes counts as if it had begun before them. */
  private Read backdated(Cell cell, Read read) {
    long startNs = read.startNs;
    for (Write write : cell.writes) {
      if (write.value() != read.value && late.mayMiss(write, read.who, read.startNs, read.endNs)) {
        startNs = Math.min(startNs, write.startNs);
      }
    }
    return new Read(read.who, read.file, read.cell, read.value, startNs, read.endNs);
  }

  private static Cell cell(Map<String, Map<Integer, Cell>> files, String file, int number) {
    return files
        .computeIfAbsent(file, _ -> new TreeMap<>())
        .computeIfAbsent(number, _ -> new Cell());
  }

  /**
   * Whether a truncation may explain the zeros: not if the cell surely had bytes after all
   * truncations and before this read. A write that begins after a failed truncation comes behind it
   * or fences it.
   */
  private boolean mayBeCut(Cell cell, Read zeros) {
    long writtenNs =
        cell.writes.stream()
            .filter(write -> !write.cut && write.stays() && write.endNs() < zeros.startNs)
            .mapToLong(write -> write.startNs)
            .max()
            .orElse(Long.MIN_VALUE);
    long seenNs =
        cell.reads.stream()
            .filter(read -> read.endNs < zeros.startNs)
            .mapToLong(Read::startNs)
            .max()
            .orElse(Long.MIN_VALUE);
    return cell.writes.stream()
        .filter(write -> write.cut && write.startNs <= zeros.endNs)
        .anyMatch(
            cut -> Math.min(cut.endNs(), cut.failedNs) >= writtenNs && !isFenced(cut, seenNs));
  }

  /** Whether another client has changed the file since the failure, and so had a newer token. */
  private boolean isFenced(Write cut, long atNs) {
    return cut.failedNs < atNs
        && writes.stream()
            .filter(write -> write.file.equals(cut.file) && !write.who.equals(cut.who))
            .anyMatch(write -> write.startNs > cut.failedNs && write.endNs() < atNs);
  }

  private boolean counts(Read read) {
    FileChange change = writtenBy(read);
    return change == null || change.isWitness(read.who, read.startNs);
  }

  /** The write of the value that was read, or null. The values of writes rise. */
  private Write writtenBy(Read read) {
    int low = 0;
    int high = writes.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int value = writes.get(middle).value();
      if (value == read.value) {
        return writes.get(middle);
      }
      low = value < read.value ? middle + 1 : low;
      high = value > read.value ? middle - 1 : high;
    }
    return null;
  }

  private static String name(String file, int cell) {
    return file + " cell " + cell;
  }

  // ---- for people

  /** What happened to the object of a violation, in order of time. */
  public List<String> story(String object) {
    Story story = new Story();
    for (Write w : writes) {
      for (int cell = w.firstCell; cell < w.firstCell + w.cells; cell++) {
        if (name(w.file, cell).equals(object)) {
          String what = w.cut ? " cuts it off, " : " writes ";
          story.add(w.startNs, w.endNs(), w.who + what + w.value() + " (" + w.state() + ")");
        }
      }
    }
    for (Read r : reads) {
      if (name(r.file, r.cell).equals(object)) {
        String tail = counts(r) ? "" : " (of what was lost: no witness)";
        story.add(r.startNs, r.endNs, r.who + " reads " + r.value + tail);
      }
    }
    appends.tell(object, story);
    names.tell(object, story);
    locks.tell(object, story);
    loose.tell(object, story);
    return story.lines();
  }
}
