package io.lockstep.storage.server.objects;

import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.heal.Found;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.InlineRows;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.OccupiedBlocks;
import io.lockstep.storage.store.Relatives;
import io.lockstep.storage.store.ReservedSpace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ObjectState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Lists the objects of a replica in pages, read from the database on an I/O thread. Immutable. */
public final class Listings {
  private static final int ENTRIES_MAX = 1024;

  /** Limit of rows that one page reads, so that a page with few hits ends too. */
  private static final int ROWS_MAX = 65_536;

  /** A larger object may have many holes, so a page counts the blocks of only so many of them. */
  private static final long SMALL_BYTES_MAX = 256 << 10;

  private static final int LARGE_COUNTED_MAX = 32;

  private final ReplicaDb db;
  private final ReplicaDirectory directories;
  private final InlineRows inline;
  private final Layers layers;

  public Listings(ReplicaDb db, ReplicaDirectory directories, Layers layers) {
    this.layers = layers;
    this.inline = layers.inline();
    this.db = db;
    this.directories = directories;
  }

  /** Objects that are dirty, half repaired, or have a pending mark for that member (0 = none). */
  public ListMarksReply marked(long set, long cursor, int forMember, int entriesMax)
      throws IOException, Outcome {
    Predicate<ObjectMarks> wanted =
        marks -> !marks.isSettled() || (forMember != 0 && marks.hasPendingFor(forMember));
    return page(set, cursor, true, entriesMax, wanted);
  }

  /** Lists all objects and tombstones. */
  public ListMarksReply all(long set, long cursor, int entriesMax) throws IOException, Outcome {
    return page(set, cursor, false, entriesMax, _ -> true);
  }

  /** As {@link #all}, with the blocks of each object. For a replica that is closed. */
  public ListMarksReply withBlocks(long set, long cursor, int entriesMax)
      throws IOException, Outcome {
    ListMarksReply page = all(set, cursor, entriesMax);
    ListMarksReply.Builder counted = ListMarksReply.newBuilder();
    int large = 0;
    for (ObjectState object : page.getObjectsList()) {
      if (large == LARGE_COUNTED_MAX) {
        return counted.build();
      }
      large += object.getSize() > SMALL_BYTES_MAX ? 1 : 0;
      counted.addObjects(withBlocks(new ObjectKey(set, object.getInode()), object));
    }
    return counted.setEnd(page.getEnd()).build();
  }

  private ObjectState.Builder withBlocks(ObjectKey key, ObjectState object) throws IOException {
    OccupiedBlocks.Total total =
        object.getExists() && layers.inline().stat(key) == null
            ? ReservedSpace.occupied(layers, key, directories.object(key), object.getSize())
            : new OccupiedBlocks.Total(Convert.wholeBlocks(object.getSize()), false);
    return object.toBuilder().setAllocated(total.bytes()).setAllocatedAtMost(total.atMost());
  }

  private ListMarksReply page(
      long set, long cursor, boolean markedOnly, int entriesMax, Predicate<ObjectMarks> wanted)
      throws IOException, Outcome {
    ListMarksReply.Builder reply = ListMarksReply.newBuilder();
    int max = entriesMax <= 0 ? ENTRIES_MAX : Math.min(entriesMax, ENTRIES_MAX);
    boolean[] more = new boolean[1];
    List<ObjectKey> keys = new ArrayList<>();
    List<ObjectMarks> found = new ArrayList<>();
    db.scan(
        set,
        cursor,
        markedOnly,
        (key, marks) -> {
          if (!wanted.test(marks)) {
            return true;
          }
          if (keys.size() >= max) {
            more[0] = true;
            return false;
          }
          keys.add(key);
          found.add(marks);
          return true;
        });
    for (int i = 0; i < keys.size(); i++) {
      ObjectKey key = keys.get(i);
      long eldest = Relatives.eldest(db, key);
      long kin = eldest == 0 ? 0 : Relatives.kin(layers, key);
      reply.addObjects(state(key, found.get(i)).setEldest(eldest).setKin(kin));
    }
    return reply.setEnd(!more[0]).build();
  }

  private ObjectState.Builder state(ObjectKey key, ObjectMarks marks) {
    ObjectState.Builder state = stateOnDisk(key, marks);
    return marks.isSettled() ? state.setSettledSize(marks.present() ? marks.size() : 0) : state;
  }

  private ObjectState.Builder stateOnDisk(ObjectKey key, ObjectMarks marks) {
    if (marks.isMissing()) {
      return Replica.state(key.inode(), marks, false, 0);
    }
    // The row first: it goes only when the file is whole.
    InlineRows.Stat row = inline.stat(key);
    if (row != null) {
      return Replica.state(key.inode(), marks, true, row.sizeBytes())
          .setMtime(Convert.timestamp(row.modifiedNs()));
    }
    try {
      BasicFileAttributes file =
          Files.readAttributes(directories.object(key), BasicFileAttributes.class);
      long modifiedNs = file.lastModifiedTime().to(TimeUnit.NANOSECONDS);
      return Replica.state(key.inode(), marks, true, file.size())
          .setMtime(Convert.timestamp(modifiedNs));
    } catch (IOException _) {
      return Replica.state(key.inode(), marks, false, 0);
    }
  }

  /** One page of local objects that a heal of this replica has to repair. */
  public record OwnPage(List<Found> objects, boolean end) {}

  /** With {@code all}, also the settled ones: an old copy has objects that no source lists. */
  public OwnPage own(long set, long cursor, boolean all) throws IOException, Outcome {
    List<Found> found = new ArrayList<>();
    boolean[] more = new boolean[1];
    int[] rows = new int[1];
    db.scan(
        set,
        cursor,
        !all,
        (key, marks) -> {
          rows[0]++;
          if (found.size() >= ENTRIES_MAX || (rows[0] > ROWS_MAX && !found.isEmpty())) {
            more[0] = true;
            return false;
          }
          if (all || !marks.isSettled()) {
            found.add(new Found(key.inode(), 0, marks.dirty()));
          }
          return true;
        });
    return new OwnPage(found, !more[0]);
  }
}
