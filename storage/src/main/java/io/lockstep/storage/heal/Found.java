package io.lockstep.storage.heal;

import io.lockstep.storage.marks.DirtyMark;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One object in a listing, with what the heal of one member needs to know. Immutable.
 *
 * @param pendingVersion version of the pending mark about that member; 0 = none
 * @param dirty the object's dirty mark on the listed member, or null
 * @param missing whether heal has given up on the listed copy (I14)
 * @param missedBy all members that the listed copy has a pending mark about
 * @param eldest the lowest inode of its family on the listed member; 0 = none
 * @param sizeBytes of the listed copy
 * @param kin the same inode for the families of all sets that share its layers there; 0 = none do
 */
public record Found(
    long inode,
    long pendingVersion,
    @Nullable DirtyMark dirty,
    boolean missing,
    Set<Integer> missedBy,
    long eldest,
    long sizeBytes,
    long kin) {
  public Found(long inode, long pendingVersion, @Nullable DirtyMark dirty) {
    this(inode, pendingVersion, dirty, false, Set.of(), 0, 0, 0);
  }
}
