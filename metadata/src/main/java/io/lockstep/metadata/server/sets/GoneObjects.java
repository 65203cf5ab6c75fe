package io.lockstep.metadata.server.sets;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.LostNames;
import io.lockstep.metadata.namespace.LostNames.Loss;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.ListSetInodesReply.Row;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.SegmentTruncations;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Decides what becomes of the inodes of one page whose objects no member of a restored set has
 * (P54). Confined to the master agent.
 */
final class GoneObjects {
  /** The files that must lose their names. */
  final Map<Long, Loss> losses = new TreeMap<>();

  /** What the log must know of the objects, once the names are gone. */
  final List<AdoptObjects.Item> items = new ArrayList<>();

  /** The files to delete last. The reaper would wait while a program has one open, and reads it. */
  final List<CollectInodes.Item> deleted = new ArrayList<>();

  /** The segments that are left for the second pass, each with the set of its file's head. */
  final TreeMap<Long, Long> postponed = new TreeMap<>();

  private final Namespace namespace;
  private final boolean headsKnown;

  /** The files that lose a segment in this page. */
  private final Set<Long> shrunk = new TreeSet<>();

  /**
   * @param headsKnown whether the log has taken over the labels of the segments' files
   */
  GoneObjects(Namespace namespace, boolean headsKnown) {
    this.namespace = namespace;
    this.headsKnown = headsKnown;
  }

  /**
   * A file that was truncated to nothing keeps its object, or after a heal only its record. A seal
   * leaves such a record, too, but only an old copy can have missed the writes that followed it.
   */
  static boolean isMissing(Attributes known, @Nullable ObjectState object, boolean ofOldCopy) {
    if (object == null || object.getTombstone()) {
      return true;
    }
    boolean blank = !object.getExists() && object.hasSettledSize() && object.getSettledSize() == 0;
    return ofOldCopy && blank && !object.hasLabel() && !known.getSegment() && known.getSize() > 0;
  }

  /** Judges an inode that {@link #isMissing}. */
  void add(KvReader state, Row row, boolean tombstone) {
    Attributes file = namespace.attributes(state, row.getFile());
    Attributes known = row.getAttributes();
    if (file == null) {
      return;
    }
    if (known.getSegment()) {
      if (!row.getPath().isEmpty() && (tombstone || !isUnwrittenSegment(known))) {
        onSegment(state, row, file);
      }
    } else if (known.getSize() > 0 || file.hasLayout() || tombstone) {
      onFile(state, known, file);
    }
  }

  /**
   * A set that was given up can get new segments before it is compared. Their writers wait for the
   * set to open, and would write to objects that belong to no file if these were dropped.
   */
  private static boolean isUnwrittenSegment(Attributes known) {
    return known.getSegment() && known.getSize() == 0;
  }

  private void onFile(KvReader state, Attributes known, Attributes file) {
    if (namespace.isKept(state, file.getInode())) {
      return;
    }
    AdoptObjects.Item.Builder item = emptied(known);
    if (file.getNlink() > 0 && Layouts.allocated(file.getLayout()) > 0) {
      losses.put(file.getInode(), Loss.PART);
      // The file keeps its size, so that the remaining pieces can be read.
      item.setLabel(Layouts.label(file.getInode(), file.getSet(), 0, file.getLayout()));
    } else {
      delete(file);
    }
    items.add(item.build());
  }

  private void onSegment(KvReader state, Row row, Attributes file) {
    Attributes known = row.getAttributes();
    if (Convert.allocated(known) > 0 && !headsKnown) {
      postponed.put(known.getInode(), file.getSet());
      return;
    }
    items.add(emptied(known).build());
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(file.getVolume());
    shrunk.add(file.getInode());
    if (Convert.allocated(known) > 0
        && !mayBeCutOff(file, row)
        && !isGivenUp(volume, known.getSet())
        && !isGivenUp(volume, file.getSet())) {
      losses.putIfAbsent(file.getInode(), Loss.PART);
    }
  }

  /**
   * Whether a truncation explains that the segment is gone, so that its place is a true hole. One
   * below feature level 4 has left no trace. If its file has grown again, that counts as
   * incomplete.
   */
  private static boolean mayBeCutOff(Attributes file, Row segment) {
    FileLayout layout = file.getLayout();
    long offset = segment.getOffset();
    return offset >= file.getSize()
        || SegmentTruncations.covers(
            layout.getCutsList(), offset, segment.getAttributes().getInode())
        || SegmentTruncations.countBefore(layout, offset) >= SegmentTruncations.SMALL_MAX;
  }

  /** The operator has accepted zeros in place of what this set had (P31). */
  static boolean isGivenUp(VolumeRecord volume, long set) {
    return volume.getLostSetsList().contains(set);
  }

  /**
   * Called when the log has the {@link #items}. An incomplete file that has lost its last piece is
   * lost wholly. Only now that shows, since other sets drop their pieces at the same time.
   */
  void onAdopted(KvReader state) {
    for (long inode : shrunk) {
      Attributes file = namespace.attributes(state, inode);
      if (file != null && Convert.allocated(file) == 0 && LostNames.isIncomplete(state, inode)) {
        delete(file);
      }
    }
  }

  private void delete(Attributes file) {
    if (losses.put(file.getInode(), Loss.WHOLE) != Loss.WHOLE) {
      deleted.add(
          CollectInodes.Item.newBuilder()
              .setInode(file.getInode())
              .setToken(file.getSizeToken())
              .build());
    }
  }

  private static AdoptObjects.Item.Builder emptied(Attributes known) {
    return AdoptObjects.Item.newBuilder().setInode(known.getInode()).setMtime(known.getMtime());
  }
}
