package io.lockstep.simulation.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.simulation.world.PowerCut;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.rows.RowStore;
import io.lockstep.storage.rows.Sweep;
import io.lockstep.storage.store.LayerSweep;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ObjectAudit;
import io.lockstep.storage.store.ObjectSync;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.ReplicaWalk;
import io.lockstep.storage.store.SharedRange;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/**
 * One seeded run of a few objects that share blocks on a simulated disk, beside a model. Syncs,
 * shared ranges and sweeps are split into their steps, and other operations come between them, as
 * on the threads of a daemon. With half of the seeds, the objects are in two replicas, as for a
 * clone.
 */
final class LayerCase {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final long SET = 7;
  private static final int STEPS = 70;
  private static final int OBJECTS = 3;
  private static final int SPAN = 6 * BLOCK;
  private static final Token TOKEN = new Token(1, 1);

  /** One object, and its sync under way. */
  private static final class Subject {
    final ObjectKey key;
    final BytesModel model = new BytesModel();
    ObjectSync sync;
    byte[] syncing;

    Subject(long set, long number) {
      key = new ObjectKey(set, number << 8);
    }
  }

  private final Random random;
  private final LayerRules rules;
  private final BufferPool buffers;
  private final SimDisk disk;
  private final ReplicaDirectory directories;

  /** Where the changes are: at the start of the objects, or across two groups of their maps. */
  private final int origin;

  private final List<Long> sets;
  private final List<Subject> subjects = new ArrayList<>();
  private final Set<Family> released = new LinkedHashSet<>();
  private RowStore rows;
  private ReplicaDb db;
  private Layers layers;
  private ObjectTable table;
  private SharedRange sharedRange;
  private Range donatedRange;
  private byte[] donated;
  private long numbers;
  private int shares;

  /** Null if the run moves no blocks. */
  private Random moves;

  private Relocating relocating;
  private int relocations;

  LayerCase(long seed, LayerRules rules, BufferPool buffers) throws IOException {
    this.random = new Random(seed * 0x9E3779B97F4A7C15L);
    this.rules = rules;
    this.buffers = buffers;
    this.origin = seed % 16 == 0 ? 253 * BLOCK : 0;
    VirtualTime time = new VirtualTime();
    this.disk = new SimDisk(time, new SimHost(time, "storage", random), random);
    Files.createDirectory(disk.root());
    this.directories = new ReplicaDirectory(disk.root(), new UUID(1, 2));
    this.sets = seed % 4 < 2 ? List.of(SET, SET + 1) : List.of(SET);
    for (long set : sets) {
      DurableFiles.sync(Files.createDirectories(directories.directory(set).resolve("objects/00")));
    }
    while (subjects.size() < OBJECTS) {
      subjects.add(newSubject());
    }
  }

  LayerCase withRelocations() {
    moves = new Random(random.nextLong());
    return this;
  }

  int relocations() {
    return relocations;
  }

  private Subject newSubject() {
    numbers++;
    return new Subject(sets.get((int) (numbers % sets.size())), numbers);
  }

  /** How many shared ranges were taken. */
  int shares() {
    return shares;
  }

  /**
   * Crashes after so many operations of the disk, and now and then afterwards. Returns false if the
   * run has fewer operations.
   */
  boolean run(long crashAfter) throws IOException, Outcome {
    open();
    disk.cutAfter(crashAfter);
    boolean crashed = false;
    for (int i = 0; i < STEPS; i++) {
      try {
        step(subjects.get(random.nextInt(OBJECTS)));
        while (moves != null && moves.nextBoolean()) {
          relocate(subjects.get(moves.nextInt(OBJECTS)));
        }
      } catch (PowerCut e) {
        crashed = true;
        recover();
        disk.cutAfter(random.nextInt(150));
      }
      for (Subject subject : subjects) {
        checkEqual(table, subject);
      }
    }
    disk.heal();
    checkSpaceReturns();
    return crashed;
  }

  private void step(Subject subject) throws IOException, Outcome {
    switch (random.nextInt(16)) {
      case 0, 1, 2 -> write(subject, offset(), offset());
      case 3 -> writeToFullDisk(subject);
      case 4, 5 -> truncate(subject, random.nextInt(8) == 0 ? 0 : offset());
      case 6 -> punch(subject, offset(), offset());
      case 7, 8 -> advanceSync(subject);
      case 9 -> settle(subject);
      case 10 -> delete(subject);
      case 11, 12 -> sweep();
      default -> {
        if (sharedRange == null) {
          donate(subject);
        } else {
          reuse(subject);
        }
      }
    }
  }

  private int offset() {
    int at = origin + random.nextInt(SPAN);
    return random.nextBoolean() ? at : at - at % BLOCK;
  }

  // ---- changes

  private void write(Subject subject, int one, int other) throws IOException, Outcome {
    int from = Math.min(one, other);
    int to = Math.max(from + 1, Math.max(one, other));
    byte[] next = subject.model.next(Math.max(to, subject.model.now().length));
    Arrays.fill(next, from, to, (byte) (1 + random.nextInt(200)));
    int split = from + random.nextInt(to - from);
    ByteBuffer[] parts = {
      ByteBuffer.wrap(next, from, split - from), ByteBuffer.wrap(next, split, to - split)
    };
    dirty(subject).write(from, parts);
  }

  private void writeToFullDisk(Subject subject) throws IOException, Outcome {
    disk.capacity(0);
    try {
      write(subject, offset(), offset());
    } catch (Outcome e) {
      assertThat(e.code()).isEqualTo(ErrorCode.NO_SPACE);
      subject.model.onInterrupted(read(table, subject));
    } finally {
      disk.capacity(Long.MAX_VALUE);
    }
  }

  private void truncate(Subject subject, int size) throws IOException, Outcome {
    subject.model.next(size);
    dirty(subject).truncate(size);
  }

  private void punch(Subject subject, int one, int other) throws IOException, Outcome {
    int from = Math.min(one, other);
    int to = Math.max(one, other);
    byte[] next = subject.model.next(subject.model.now().length);
    Arrays.fill(next, Math.min(from, next.length), Math.min(to, next.length), (byte) 0);
    if (random.nextBoolean()) {
      dirty(subject).zero(from, to);
    } else {
      dirty(subject).punch(from, to);
    }
  }

  /** A sync under way ends only after the deletion. */
  private void delete(Subject subject) throws IOException, Outcome {
    StoredObject object = table.object(subject.key);
    mark(object, ObjectMarks.DEAD);
    subjects.set(subjects.indexOf(subject), newSubject());
    object.deleteFile();
    if (subject.sync != null) {
      advanceSync(subject);
    }
  }

  // ---- marks and syncs

  private StoredObject dirty(Subject subject) throws IOException, Outcome {
    StoredObject object = table.object(subject.key);
    if (object.marks().isSettled()) {
      mark(object, marks(object, true, Copy.WHOLE));
    }
    return object;
  }

  private static ObjectMarks marks(StoredObject object, boolean dirty, Copy copy) {
    DirtyMark mark = dirty ? new DirtyMark(TOKEN, 1, 0) : null;
    return new ObjectMarks(
        TOKEN, mark, new TreeMap<>(), 0, false, copy, object.exists(), object.sizeBytes());
  }

  private void mark(StoredObject object, ObjectMarks marks) throws IOException, Outcome {
    try (DbBatch batch = db.batch()) {
      if (marks.tombstone()) {
        object.clearSums(batch);
      } else if (marks.isSettled()) {
        object.flushSums(batch);
      }
      batch.putMarks(object.key(), marks, !marks.isSettled() || marks.tombstone());
      db.commit(batch);
    }
    object.setMarks(marks);
  }

  /** Begins a sync, or ends the one under way. */
  private void advanceSync(Subject subject) throws IOException, Outcome {
    StoredObject object = table.object(subject.key);
    if (subject.sync == null) {
      subject.syncing = subject.model.now();
      subject.sync = object.beginSync(false);
      if (subject.sync != null) {
        subject.sync.run();
      }
      return;
    }
    try (DbBatch batch = db.batch()) {
      object.storeMap(subject.sync, batch);
      if (random.nextBoolean()) {
        sweep();
      }
      db.commit(batch);
    }
    object.onSynced(subject.sync, null);
    subject.sync = null;
    subject.model.onDurable(subject.syncing);
  }

  private StoredObject sync(Subject subject) throws IOException, Outcome {
    StoredObject object = table.object(subject.key);
    while (subject.sync != null || object.isUnsynced()) {
      advanceSync(subject);
    }
    return object;
  }

  private void settle(Subject subject) throws IOException, Outcome {
    StoredObject object = sync(subject);
    mark(object, marks(object, false, Copy.WHOLE));
    // E-B5: a table that knows only the disk sees the same.
    checkEqual(newTable(), subject);
  }

  // ---- sharing

  private void donate(Subject subject) throws IOException, Outcome {
    donated = subject.model.now();
    if (random.nextBoolean()) {
      donatedRange = new Range(0, donated.length);
      sharedRange = SharedRange.tryOpenWhole(layers, sync(subject));
      return;
    }
    int from = random.nextInt(3) == 0 ? offset() / BLOCK * BLOCK : 0;
    int to = random.nextInt(3) == 0 ? offset() / BLOCK * BLOCK : donated.length;
    donatedRange = new Range(from, Math.min(to, donated.length));
    if (!donatedRange.isEmpty()) {
      sharedRange = SharedRange.tryOpen(layers, sync(subject), donatedRange);
    }
  }

  private void reuse(Subject subject) throws IOException, Outcome {
    truncate(subject, donated.length);
    StoredObject object = sync(subject);
    mark(object, marks(object, false, Copy.HALF));
    int from = (int) donatedRange.offset();
    System.arraycopy(
        donated, from, subject.model.next(donated.length), from, (int) donatedRange.length());
    boolean given = sharedRange.tryGiveTo(object);
    shares += given ? 1 : 0;
    sharedRange.close();
    for (Range rest : given ? sharedRange.rest() : List.of(donatedRange)) {
      ByteBuffer bytes = ByteBuffer.wrap(donated, (int) rest.offset(), (int) rest.length());
      object.write(rest.offset(), new ByteBuffer[] {bytes});
    }
    sharedRange = null;
    settle(subject);
    subject.model.onDurable(subject.model.now());
  }

  private void relocate(Subject subject) throws IOException, Outcome {
    if (relocating != null) {
      disk.capacity(moves.nextInt(8) == 0 ? 0 : Long.MAX_VALUE);
      try {
        advanceRelocation();
      } finally {
        disk.capacity(Long.MAX_VALUE);
      }
      return;
    }
    if (moves.nextBoolean()) {
      settle(subject);
    }
    if (moves.nextBoolean()) {
      // As in a repair, this object alone gets checksums for its holes.
      table.object(subject.key).audit().learnHashes(origin, SPAN / BLOCK);
    }
    for (Family family : families()) {
      Relocating next = new Relocating(layers, table, family, subject.key);
      relocating = next.isEmpty() ? relocating : next;
    }
  }

  private void advanceRelocation() throws IOException, Outcome {
    Set<String> before = uncheckedZeros();
    if (relocating.step(this::syncIfPresent)) {
      relocating = null;
      relocations++;
    }
    assertThat(uncheckedZeros()).as("stored zeros without a checksum").isSubsetOf(before);
  }

  /** The blocks of zeros in layers whose damage an object would serve unnoticed. */
  private Set<String> uncheckedZeros() throws IOException, Outcome {
    Set<String> found = new LinkedHashSet<>();
    for (long set : sets) {
      for (Path layer : files(directories.layers(set))) {
        byte[] bytes = disk.peek(layer, origin + SPAN);
        for (int at = origin; at < bytes.length; at += BLOCK) {
          if (bytes[at] == 0 && disk.tryFlipBit(layer, at)) {
            try {
              addIfUnnoticed(at, found);
            } finally {
              disk.tryFlipBit(layer, at);
            }
          }
        }
      }
    }
    return found;
  }

  private void addIfUnnoticed(int at, Set<String> found) throws IOException, Outcome {
    for (Subject subject : subjects) {
      byte[] expected = subject.model.now();
      ObjectAudit audit = table.object(subject.key).audit();
      if (at < expected.length
          && audit.uncheckedBlock(at)[0] != expected[at]
          && audit.wrongBlocks(at, 1).isEmpty()) {
        found.add(subject.key + " at " + at);
      }
    }
  }

  private void syncIfPresent(ObjectKey key) throws IOException, Outcome {
    disk.capacity(Long.MAX_VALUE);
    for (Subject subject : subjects) {
      if (subject.key.equals(key)) {
        sync(subject);
      }
    }
  }

  private List<Family> families() throws IOException {
    List<Family> all = new ArrayList<>();
    for (long set : sets) {
      for (Path file : files(directories.layers(set))) {
        all.add(new Family(set, Long.parseLong(file.getParent().getFileName().toString(), 16)));
      }
    }
    return all.stream().distinct().toList();
  }

  private void sweep() throws IOException {
    for (Family family : List.copyOf(released)) {
      Sweep sweep = LayerSweep.of(layers, family);
      if (sweep.step() && !sweep.hasSpared()) {
        released.remove(family);
      }
    }
  }

  // ---- crashes

  private void open() throws IOException, Outcome {
    rows = disk.openRows();
    db = new ReplicaDb(rows);
    layers = new Layers(db, directories, rules);
    released.clear();
    layers.whenReleased(released::add);
    layers.syncMaps();
    table = newTable();
    for (long set : sets) {
      walk(set);
    }
  }

  /** Loads only deleted objects, so that uses and sweeps also meet unfinished freezes. */
  private void walk(long set) throws IOException, Outcome {
    try (ReplicaWalk walk = new ReplicaWalk(layers, directories, set)) {
      while (!walk.isDone()) {
        ReplicaWalk.Page page = walk.next();
        for (ObjectKey key : page.objects()) {
          if (db.marks(key).tombstone()) {
            table.object(key);
          }
        }
        released.addAll(page.families());
        // No row was lost here, so a sweep takes the place of quarantine.
        released.addAll(page.unknown());
      }
    }
  }

  private ObjectTable newTable() {
    return new ObjectTable(db, directories, layers, buffers, 2, new ObjectTable.Counters());
  }

  /** Ends the process, with or without the power. The next run may crash while it opens. */
  private void restart() throws IOException, Outcome {
    disk.onProcessEnded();
    if (random.nextInt(3) > 0) {
      disk.onPowerLost();
    }
    disk.cutAfter(random.nextInt(16));
    try {
      open();
    } catch (PowerCut e) {
      restart();
    }
    disk.heal();
  }

  private void recover() throws IOException, Outcome {
    sharedRange = null;
    relocating = null;
    restart();
    List<String> once = everything();
    open();
    assertThat(everything()).as("after a second open").isEqualTo(once);
    // A daemon stores a configuration before it serves, which makes the rows that it found durable.
    rows.write(rows.newBatch(), true);
    for (Subject subject : List.copyOf(subjects)) {
      subject.sync = null;
      StoredObject object = table.object(subject.key);
      if (object.marks().tombstone()) {
        delete(subject);
        continue;
      }
      if (object.marks().healing()) {
        mark(object, marks(object, true, Copy.WHOLE));
      }
      subject.model.onInterrupted(read(table, subject));
    }
  }

  // ---- checks

  private static byte[] read(ObjectTable from, Subject subject) throws IOException, Outcome {
    Payload payload = from.object(subject.key).read(0, Integer.MAX_VALUE);
    byte[] bytes = payload.toByteArray();
    payload.release();
    return bytes;
  }

  private static void checkEqual(ObjectTable in, Subject subject) throws IOException, Outcome {
    int differs = Arrays.mismatch(read(in, subject), subject.model.now());
    if (differs >= 0) {
      throw new AssertionError("object " + subject.key + " differs at byte " + differs);
    }
  }

  /** With one object left, no block is in two layers. With none, no layer or map is left. */
  private void checkSpaceReturns() throws IOException, Outcome {
    if (sharedRange != null) {
      sharedRange.close();
    }
    while (relocating != null) {
      advanceRelocation();
    }
    Subject last = subjects.get(0);
    for (int i = 1; i < OBJECTS; i++) {
      delete(subjects.get(i));
    }
    settle(last);
    // The first one deletes the links of the other replica.
    sweep();
    sweep();
    checkEqual(table, last);
    List<Integer> kept = new ArrayList<>();
    for (Path file : files(directories.layers(last.key.set()))) {
      byte[] bytes = Files.readAllBytes(file);
      for (int at = 0; at < bytes.length; at += BLOCK) {
        if (bytes[at] != SimFile.SPOILED) {
          kept.add(at);
        }
      }
    }
    assertThat(kept).doesNotHaveDuplicates().allMatch(at -> at < last.model.now().length);
    delete(last);
    for (int i = 0; i < 100 && !released.isEmpty(); i++) {
      sweep();
    }
    assertThat(everything()).noneMatch(each -> each.matches("row [LBFSUXVG].*|.*/layers/.*"));
  }

  /** All files and rows, each with a hash of its content. */
  private List<String> everything() throws IOException, Outcome {
    List<String> all = new ArrayList<>();
    for (Path file : files(directories.directory(SET).getParent())) {
      all.add(file + " " + Arrays.hashCode(Files.readAllBytes(file)));
    }
    rows.scan(
        new byte[] {0},
        new byte[] {-1},
        (key, value) ->
            all.add("row " + (char) key[0] + Arrays.hashCode(key) + " " + Arrays.hashCode(value)));
    return all;
  }

  private static List<Path> files(Path top) throws IOException {
    if (!Files.isDirectory(top)) {
      return Files.exists(top) ? List.of(top) : List.of();
    }
    List<Path> files = new ArrayList<>();
    for (Path entry : DurableFiles.list(top)) {
      files.addAll(files(entry));
    }
    return files;
  }
}
