package io.lockstep.fs.snapshots;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Some entries of a directory in a mounted snapshot, and which of their files were read. From that
 * it guesses the next files: tar reads in the order of the listing, restic and rsync by name. An
 * incremental backup reads scattered files, and so causes no guesses. Guarded by its own monitor.
 */
final class SnapshotPage {
  /** How many files are guessed for each one that was read in a row. */
  private static final int GROWTH = 8;

  private final ReadDirectoryReply listing;

  @GuardedBy("this")
  private final Set<Long> read = new HashSet<>();

  SnapshotPage(ReadDirectoryReply listing) {
    this.listing = listing;
  }

  ReadDirectoryReply listing() {
    return listing;
  }

  synchronized boolean wasRead(long inode) {
    return read.contains(inode);
  }

  synchronized void onRead(long inode) {
    read.add(inode);
  }

  /**
   * This small file and those that will probably be read after it, all of one replica set; or none.
   *
   * @param sweeping whether the last guess was right, so that the first file of a page is enough of
   *     a sign
   */
  synchronized List<Attributes> guess(long inode, boolean sweeping) {
    List<DirectoryEntry> files = new ArrayList<>(listing.getEntriesList());
    files.removeIf(entry -> !Inodes.isSmallFile(entry.getAttributes()));
    List<Attributes> listed = following(files, inode, sweeping);
    files.sort(
        Comparator.comparing(
            DirectoryEntry::getName, ByteString.unsignedLexicographicalComparator()));
    List<Attributes> named = following(files, inode, sweeping);
    return listed.size() > named.size() ? listed : named;
  }

  @GuardedBy("this")
  private List<Attributes> following(List<DirectoryEntry> files, long inode, boolean sweeping) {
    int at = 0;
    int inARow = sweeping ? Limits.AHEAD_MAX : 0;
    for (; files.get(at).getInode() != inode; at++) {
      inARow = read.contains(files.get(at).getInode()) ? inARow + 1 : 0;
    }
    int max = inARow < 2 ? 0 : Math.min(Limits.AHEAD_MAX, GROWTH * inARow);
    long set = files.get(at).getAttributes().getSet();
    List<Attributes> guesses = new ArrayList<>();
    long bytes = 0;
    for (DirectoryEntry entry : files.subList(at, Math.min(files.size(), at + max))) {
      Attributes file = entry.getAttributes();
      bytes += file.getSize();
      if (file.getSet() == set && bytes <= Limits.PAYLOAD_BYTES_MAX) {
        guesses.add(file);
      }
    }
    return guesses;
  }
}
