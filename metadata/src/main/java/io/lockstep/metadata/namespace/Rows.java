package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;

/** Reads the rows of {@link KeyLayout}. Confined to one query or mutation. */
final class Rows {
  /** Of a longer path only the end is returned. This limit also ends the walk up a broken tree. */
  private static final int PATH_BYTES_SHOWN_MAX = 64 << 10;

  /** Bounds the rows that one change or answer reads, and the directories that it recalls. */
  private static final int COVERED_NAMES_MAX = 64;

  private static final long FIRST_INODE = 1;
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  /** A name of an inode: the directory that has it, and the name. */
  record Link(long directory, ByteString name) {}

  private final KvReader state;

  /** 0 until it is needed. */
  private int level;

  Rows(KvReader state) {
    this.state = state;
  }

  /** The inode, or null. */
  Inode inode(long id) {
    byte[] value = state.get(KeyLayout.inode(id));
    return value == null ? null : Inode.decode(value);
  }

  private int level() {
    if (level == 0) {
      level = StoredLevel.of(state);
    }
    return level;
  }

  /** Whether the leases on its directories cover a file with so many names (P14). */
  boolean isCovered(int names) {
    return names == 1
        || (names > 1 && names <= COVERED_NAMES_MAX && level() >= FeatureLevel.SEVENTH);
  }

  /** The attributes for a mount, with all else that a lease on a directory covers (P14). */
  Attributes shown(Inode inode) {
    if (level() < FeatureLevel.SEVENTH) {
      return inode.attributes();
    }
    Attributes.Builder shown = inode.attributes().toBuilder();
    Inodes.describe(shown, inode.xattrBytes(), inode.symlinkTarget());
    if (!inode.isDirectory() && inode.nlink() > 1 && isCovered(inode.nlink())) {
      shown.addAllParents(new LinkedHashSet<>(parents(inode.id())));
    }
    return shown.build();
  }

  /** The entry, or null. */
  Dentry dentry(long directory, ByteString name) {
    byte[] value = state.get(KeyLayout.name(directory, name));
    return value == null ? null : Dentry.ofName(name, value);
  }

  /** The name for a directory of the master's own. If a file has that name, it gets a number. */
  ByteString nameForDirectory(long parent, String wanted) {
    ByteString name = ByteString.copyFromUtf8(wanted);
    Dentry taken = dentry(parent, name);
    for (int number = 2; taken != null && !taken.isDirectory(); number++) {
      name = ByteString.copyFromUtf8(wanted + "-" + number);
      taken = dentry(parent, name);
    }
    return name;
  }

  /** The first name of the inode, or null if it has none: a root or an orphan. */
  Link firstLink(long inode) {
    Link[] found = {null};
    byte[] prefix = KeyLayout.links(inode);
    state.scan(
        prefix,
        (key, _) -> {
          long directory = Keys.number(key, Keys.SECOND_ID);
          found[0] = new Link(directory, KeyLayout.nameInLink(key));
          return false;
        });
    return found[0];
  }

  /** The directories that have a name of this inode. */
  List<Long> parents(long inode) {
    List<Long> found = new ArrayList<>();
    byte[] prefix = KeyLayout.links(inode);
    state.scan(prefix, (key, _) -> found.add(Keys.number(key, Keys.SECOND_ID)));
    return found;
  }

  /** The directory that contains this directory; a root contains itself. */
  long parent(long directory) {
    Link link = firstLink(directory);
    return link == null ? directory : link.directory();
  }

  /** Whether {@code candidate} is {@code directory} or above it. */
  boolean isAtOrAbove(long candidate, long directory) {
    long here = directory;
    while (here != candidate) {
      long above = parent(here);
      if (above == here) {
        return false;
      }
      here = above;
    }
    return true;
  }

  /** The file of which this is a segment; any other inode, and a dropped segment, is its own. */
  Inode fileOf(Inode inode) {
    Link link = inode.isSegment() && !inode.isDead() ? firstLink(inode.id()) : null;
    Inode file = link == null ? null : inode(link.directory());
    return file == null ? inode : file;
  }

  /** Whether the inode exists, and it or its file has a name. */
  boolean isNamed(Inode inode) {
    return inode != null && !fileOf(inode).isDead();
  }

  /** One path of the inode, or of its file, from the root of its volume; empty for an orphan. */
  ByteString path(Inode inode) {
    if (inode.isVolumeRoot()) {
      return SLASH;
    }
    List<ByteString> parts = new ArrayList<>();
    int bytes = 0;
    Inode file = fileOf(inode);
    Link link = file.isSegment() ? null : firstLink(file.id());
    while (link != null && bytes < PATH_BYTES_SHOWN_MAX) {
      parts.add(link.name());
      parts.add(SLASH);
      bytes += link.name().size() + 1;
      link = firstLink(link.directory());
    }
    return ByteString.copyFrom(parts.reversed());
  }

  Usage usage(long volume) {
    return Usage.allIn(state.get(KeyLayout.usage(volume)));
  }

  /** The id that the next inode gets. */
  long nextInode() {
    byte[] value = state.get(KeyLayout.counter());
    return value == null ? FIRST_INODE : Keys.number(value, 0);
  }
}
