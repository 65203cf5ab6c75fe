package io.lockstep.simulation.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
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
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.InlineDraft;
import io.lockstep.storage.store.InlineObjects;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ObjectSync;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.UUID;

/**
 * The life of one inline object on a simulated disk, beside a model. Its dirty mark stands all the
 * time, because the sync of a new mark would hide a missing sync of the row.
 */
final class InlineCase {
  private static final ObjectKey KEY = new ObjectKey(7, 256);
  private static final Token TOKEN = new Token(1, 1);
  private static final ObjectMarks DIRTY =
      new ObjectMarks(
          TOKEN, new DirtyMark(TOKEN, 1, 0), new TreeMap<>(), 0, false, Copy.WHOLE, false, 0);
  private static final InlineLimits LIMITS = new InlineLimits(2000, 1 << 20, 8, 1);
  private static final BufferPool BUFFERS = new BufferPool();

  enum Step {
    BIRTH,
    /** A shorter write is in the same batch. */
    BIRTH_AND_WRITE,
    OVERWRITE,
    APPEND,
    SHRINK,
    OUTGROW,
    PUNCH,
    SYNC,
    /** The first half of a write-out in the background. */
    DRAFT,
    REPLACE,
    WRITE_OUT_WITH_FAILED_SYNC,
    WRITE_OUT_ON_FULL_DISK,
    DELETE
  }

  /** What survives of the changes that are not synced. */
  enum Crash {
    KEEPS_ALL,
    KEEPS_NOTHING,
    KEEPS_ROWS,
    KEEPS_SOME
  }

  private final SimHost host;
  private final SimDisk disk;
  private final ReplicaDirectory directories;
  private final BytesModel model = new BytesModel();
  private ReplicaDb db;
  private ObjectTable table;
  private InlineObjects inline;
  private InlineDraft draft;
  private byte writes;
  private boolean deleting;

  InlineCase(long seed) throws IOException, Outcome {
    Random random = new Random(seed * 0x9E3779B97F4A7C15L);
    VirtualTime time = new VirtualTime();
    host = new SimHost(time, "storage", random);
    disk = new SimDisk(time, host, random);
    Files.createDirectory(disk.root());
    directories = new ReplicaDirectory(disk.root(), new UUID(1, 2));
    DurableFiles.sync(Files.createDirectories(disk.file(KEY).getParent()));
    open();
  }

  /** Crashes after so many operations of the disk. False if the steps had ended by then. */
  boolean run(List<Step> steps, int operations, Crash crash) throws IOException, Outcome {
    boolean interrupted = false;
    disk.cutAfter(operations);
    try {
      take(steps);
    } catch (PowerCut e) {
      interrupted = true;
    }
    disk.heal();
    restart(crash);
    if (object().marks().equals(ObjectMarks.NONE) && !deleting) {
      take(List.of(Step.BIRTH));
    }
    if (object().marks().dirty() != null) {
      // What the crash has left must not come back later.
      take(List.of(Step.SHRINK, Step.OVERWRITE, Step.SYNC));
      restart(Crash.KEEPS_NOTHING);
      take(List.of(Step.DRAFT, Step.REPLACE));
      restart(Crash.KEEPS_NOTHING);
      assertThat(disk.peek(disk.file(KEY), Integer.MAX_VALUE)).isEqualTo(model.now());
    }
    delete();
    restart(Crash.KEEPS_ROWS);
    return interrupted;
  }

  private void take(List<Step> steps) throws IOException, Outcome {
    for (Step step : steps) {
      int size = model.now().length;
      switch (step) {
        case BIRTH -> writeFirst(List.of(1200));
        case BIRTH_AND_WRITE -> writeFirst(List.of(1200, 100));
        case OVERWRITE -> write(0, 10);
        case APPEND -> write(size, 300);
        case SHRINK -> object().truncate(model.next(size / 2).length);
        case OUTGROW -> write(5, LIMITS.objectBytesMax());
        case PUNCH -> {
          Arrays.fill(model.next(size), 5, 50, (byte) 0);
          object().punch(5, 50);
        }
        case SYNC -> sync();
        case DRAFT -> draft = inline.draft(KEY);
        case REPLACE -> replaceRow();
        case WRITE_OUT_WITH_FAILED_SYNC -> {
          disk.failSyncs(1);
          failWriteOut(ErrorCode.IO_ERROR);
        }
        case WRITE_OUT_ON_FULL_DISK -> {
          disk.capacity(0);
          failWriteOut(ErrorCode.NO_SPACE);
          disk.makeRoom();
        }
        case DELETE -> delete();
      }
      if (!deleting) {
        assertThat(Arrays.mismatch(read(), model.now()))
            .as("wrong byte after %s", step)
            .isNegative();
      }
    }
  }

  /** As a disk agent does: decides all writes, commits their batch, and executes them. */
  private void writeFirst(List<Integer> lengths) throws IOException, Outcome {
    List<byte[]> payloads = lengths.stream().map(length -> nextBytes(0, length)).toList();
    List<InlineObjects.Birth> births = new ArrayList<>();
    try (DbBatch batch = db.batch()) {
      for (byte[] bytes : payloads) {
        births.add(
            inline.mayBegin(object(), bytes.length) ? inline.begin(object(), bytes, batch) : null);
        batch.putMarks(KEY, DIRTY, true);
        object().setMarks(DIRTY);
      }
      db.commit(batch);
    }
    for (int i = 0; i < births.size(); i++) {
      if (births.get(i) == null) {
        object().write(0, new ByteBuffer[] {ByteBuffer.wrap(payloads.get(i))});
      } else {
        inline.onCommitted(births.get(i), true);
      }
    }
    assertThat(inline.has(KEY)).isTrue();
    sync();
  }

  private byte[] nextBytes(int offset, int length) {
    byte[] next = model.next(Math.max(offset + length, model.now().length));
    Arrays.fill(next, offset, offset + length, ++writes);
    return Arrays.copyOfRange(next, offset, offset + length);
  }

  private void write(int offset, int length) throws IOException, Outcome {
    object().write(offset, new ByteBuffer[] {ByteBuffer.wrap(nextBytes(offset, length))});
  }

  private void sync() throws IOException, Outcome {
    ObjectSync sync = object().beginSync(false);
    if (sync != null) {
      sync.run();
      object().onSynced(sync, null);
    }
    model.onDurable(model.now());
  }

  private void replaceRow() throws IOException {
    if (draft != null) {
      draft.sync();
      draft.close();
      inline.replaceRows(List.of(draft));
    }
  }

  private void failWriteOut(ErrorCode expected) throws IOException {
    ErrorCode found = ErrorCode.OK;
    try {
      object().tryProvideFile();
    } catch (Outcome e) {
      found = e.code();
    }
    assertThat(found).isEqualTo(expected);
  }

  /** Also forgets the tombstone. */
  private void delete() throws IOException, Outcome {
    deleting = true;
    try (DbBatch batch = db.batch()) {
      object().clearSums(batch);
      batch.putMarks(KEY, ObjectMarks.DEAD, true);
      db.commit(batch);
    }
    object().setMarks(ObjectMarks.DEAD);
    object().deleteFile();
    sync();
    try (DbBatch batch = db.batch()) {
      batch.removeMarks(KEY);
      db.commit(batch);
    }
    table.forget(KEY);
  }

  private void restart(Crash crash) throws IOException, Outcome {
    disk.onProcessEnded();
    if (crash == Crash.KEEPS_ROWS) {
      new ReplicaDb(disk.openRows()).sync();
    }
    switch (crash) {
      case KEEPS_ALL -> {}
      case KEEPS_SOME -> disk.onPowerLost();
      case KEEPS_ROWS, KEEPS_NOTHING -> disk.restore(disk.image(/* withUnsynced= */ false));
    }
    open();
    boolean lives = object().marks().dirty() != null;
    assertThat(inline.has(KEY) || Files.exists(disk.file(KEY))).as("has bytes").isEqualTo(lives);
    if (lives || !deleting) {
      model.onInterrupted(read());
    }
  }

  private void open() throws IOException, Outcome {
    db = new ReplicaDb(disk.openRows());
    Layers layers = new Layers(db, directories, new SimLayerRules(0, LIMITS));
    layers.inline().open(host.newAgent("disk").clock());
    table = new ObjectTable(db, directories, layers, BUFFERS, 2, new ObjectTable.Counters());
    inline = new InlineObjects(table);
  }

  private StoredObject object() throws IOException, Outcome {
    return table.object(KEY);
  }

  private byte[] read() throws IOException, Outcome {
    Payload payload = object().read(0, Integer.MAX_VALUE);
    byte[] bytes = payload.toByteArray();
    payload.release();
    return bytes;
  }
}
