package io.lockstep.mirror;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetXattr;
import io.lockstep.wire.message.ListXattr;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Walk;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Reads one tree of a volume: a snapshot, or the live tree. All inode numbers are those of the
 * master. Immutable.
 *
 * @param slot of the snapshot; 0 = the live tree
 */
record VolumeTree(MasterPort master, Vfs vfs, SnapshotChanges changes, int slot) {
  static final Caller ROOT = Caller.getDefaultInstance();
  static final ByteString SLASH = ByteString.copyFromUtf8("/");

  private static final int NAMES_MAX = 256;

  static ByteString child(ByteString path, ByteString name) {
    return path.equals(SLASH) ? path.concat(name) : path.concat(SLASH).concat(name);
  }

  VolumeTree in(int snapshot) {
    return new VolumeTree(master, vfs, changes, snapshot);
  }

  long root() {
    return vfs.options().root();
  }

  /** The number by which the vfs knows the inode. */
  long number(long inode) {
    return slot == 0 ? inode : SnapshotTree.number(slot, inode);
  }

  Attributes attributes(long inode) throws Outcome {
    return vfs.attributes(number(inode)).toBuilder().setInode(inode).build();
  }

  /** The root, as a listing would describe it. */
  ChangedInode top() throws Outcome {
    return ChangedInode.newBuilder()
        .setAttributes(attributes(root()))
        .setTargetPath(SLASH)
        .setHasXattrs(true)
        .build();
  }

  /** Null if the name is absent. */
  @Nullable Attributes lookup(long directory, ByteString name) throws Outcome {
    try {
      return slot == 0 ? vfs.lookup(directory, name) : walk(directory, List.of(name));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return null;
    }
  }

  /** Finds a path of any length in a snapshot. */
  Attributes resolve(ByteString path) throws Outcome {
    List<ByteString> names = new ArrayList<>();
    byte[] bytes = path.toByteArray();
    for (int from = 1, to = 1; from < bytes.length; to++) {
      if (to == bytes.length || bytes[to] == '/') {
        names.add(ByteString.copyFrom(bytes, from, to - from));
        from = to + 1;
      }
    }
    Attributes found = names.isEmpty() ? attributes(root()) : null;
    for (int i = 0; i < names.size(); i += NAMES_MAX) {
      List<ByteString> next = names.subList(i, Math.min(i + NAMES_MAX, names.size()));
      found = walk(found == null ? root() : found.getInode(), next);
    }
    return found;
  }

  private Attributes walk(long from, List<ByteString> names) throws Outcome {
    Walk.Builder walk = Walk.newBuilder().setInode(from).addAllNames(names);
    return ask(Request.newBuilder().setWalk(walk)).getWalk().getFound(names.size() - 1);
  }

  /** The entries behind the cursor, without attributes. None = the end. */
  List<DirectoryEntry> list(long directory, long cursor) throws Outcome {
    ReadDirectory.Builder read =
        ReadDirectory.newBuilder().setInode(directory).setCursor(cursor).setEntriesMax(NAMES_MAX);
    return ask(Request.newBuilder().setReadDirectory(read)).getReadDirectory().getEntriesList();
  }

  /** Without those that are part of the attributes. */
  Map<ByteString, ByteString> xattrs(long inode) throws Outcome {
    Request.Builder list =
        Request.newBuilder().setListXattr(ListXattr.newBuilder().setInode(inode));
    Map<ByteString, ByteString> values = new LinkedHashMap<>();
    for (ByteString name : ask(list).getListXattr().getNamesList()) {
      GetXattr.Builder get = GetXattr.newBuilder().setInode(inode).setName(name);
      values.put(name, ask(Request.newBuilder().setGetXattr(get)).getGetXattr().getValue());
    }
    return values;
  }

  Map<ByteString, ByteString> xattrs(ChangedInode inode) throws Outcome {
    return inode.getHasXattrs() ? xattrs(inode.getAttributes().getInode()) : Map.of();
  }

  /** Whether an inode of this tree equals the other one in all that no operation can change. */
  boolean isOfKind(Attributes own, ChangedInode other) throws Outcome {
    return own.getType() == other.getAttributes().getType()
        && own.getRdev() == other.getAttributes().getRdev()
        && (own.getType() != FileType.SYMLINK
            || vfs.readLink(number(own.getInode())).equals(other.getSymlinkTarget()));
  }

  /** One step of the hashes of a file. */
  SnapshotChanges.Digests digests(long inode, long offset, long end) throws Outcome {
    return changes.digest(number(inode), offset, end);
  }

  /** The offsets of the MiBs in which a file differs from these hashes, which begin at offset. */
  SortedSet<Long> differing(long inode, long offset, SnapshotChanges.Digests other) throws Outcome {
    Map<Long, ByteString> own = new HashMap<>();
    for (long at = offset; at < other.end(); ) {
      SnapshotChanges.Digests step = digests(inode, at, other.end());
      if (step.end() <= at) {
        throw new Outcome(ErrorCode.CORRUPT, "the mirror's file ends at " + at);
      }
      own.putAll(step.byOffset());
      at = step.end();
    }
    SortedSet<Long> offsets = new TreeSet<>(own.keySet());
    offsets.addAll(other.byOffset().keySet());
    offsets.removeIf(each -> Objects.equals(own.get(each), other.byOffset().get(each)));
    return offsets;
  }

  private Reply ask(Request.Builder query) throws Outcome {
    return master.ask(query.setSnapshot(slot).build(), vfs.options().operationNs());
  }
}
