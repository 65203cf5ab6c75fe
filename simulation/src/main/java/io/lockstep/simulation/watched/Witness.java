package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.watched.Node.Place;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Inodes;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Judges answers by the model, and throws an {@link AssertionError} at the first wrong one.
 * Immutable.
 *
 * @param who gives the answers
 * @param since the instant at which it was asked
 * @param changed what the answering call has changed itself, and so must show as it is now
 */
record Witness(String who, long since, Set<Fact> changed) {
  Witness(String who, long since) {
    this(who, since, Set.of());
  }

  Witness afterChanging(Set<Fact> facts) {
    return new Witness(who, since, facts);
  }

  private long since(Fact fact) {
    return changed.contains(fact) ? Long.MAX_VALUE : since;
  }

  void attributes(Node node, Attributes shown) {
    List<Content> states = node.content.since(since(node.content));
    if (node.isRegular() && !Content.allowsSize(states, shown.getSize(), shown.getSize())) {
      object(node.content, "size", node, shown.getSize() + ", but the file has " + states);
    }
    number(node.mode, "mode", node, shown.getMode());
    number(node.links, "link count", node, shown.getNlink());
    time(node.mtime, "mtime", node, shown.getMtime());
    time(node.ctime, "ctime", node, shown.getCtime());
    time(node.atime, "atime", node, shown.getAtime());
    if (Inodes.lacksXattrs(shown)) {
      xattr(node, Optional.empty());
    }
    if (!shown.getSymlinkTarget().isEmpty()) {
      target(node, shown.getSymlinkTarget());
    }
  }

  void xattr(Node node, Optional<ByteString> shown) {
    List<Optional<ByteString>> allowed = node.xattr.since(since(node.xattr));
    if (!allowed.contains(shown)) {
      object(node.xattr, "xattr", node, shown + ", but it is " + allowed);
    }
  }

  void xattrListed(Node node, boolean listed) {
    if (node.xattr.since(since).stream().noneMatch(value -> value.isPresent() == listed)) {
      object(node.xattr, "xattr", node, listed ? "one too many" : "one too few");
    }
  }

  void target(Node link, ByteString shown) {
    if (!shown.equals(link.target)) {
      object(link.links, "target", link, shown.toStringUtf8());
    }
  }

  private void number(Timeline<Integer> fact, String aspect, Node node, int shown) {
    List<Integer> allowed = fact.since(since(fact));
    if (!allowed.contains(shown)) {
      object(fact, aspect, node, shown + ", but it is " + allowed);
    }
  }

  private void time(FileTime fact, String aspect, Node node, Timestamp shown) {
    String objection = fact.objection(shown, since(fact));
    if (objection != null) {
      object(fact, aspect, node, objection);
    }
  }

  /**
   * @param shown null = there is no such name
   */
  void lookup(Place place, @Nullable Attributes shown) {
    Node node = name(place, shown == null ? 0 : shown.getInode());
    if (node != null && shown != null) {
      attributes(node, shown);
    }
  }

  void listing(Node directory, List<DirectoryEntry> entries) {
    for (Place place : directory.places) {
      long inode = 0;
      for (DirectoryEntry entry : entries) {
        inode = entry.getName().equals(place.name()) ? entry.getInode() : inode;
      }
      name(place, inode);
    }
  }

  /** Returns the node of this inode, if the model knows its number. 0 = the name is absent. */
  private @Nullable Node name(Place place, long inode) {
    boolean allowed = false;
    for (Optional<Node> target : place.target().since(since)) {
      if (inode != 0 && target.isPresent() && target.get().inode == inode) {
        return target.get();
      }
      allowed |= target.isEmpty() ? inode == 0 : inode != 0 && target.get().inode == 0;
    }
    if (!allowed) {
      object(
          place.target(),
          "name",
          place,
          (inode == 0 ? "absent" : "inode " + inode)
              + ", but it is "
              + place.target().since(since));
    }
    return null;
  }

  /** A read that was to fill {@code found} has returned {@code count}. */
  void bytes(Node file, int offset, byte[] found, int count) {
    List<Content> states = file.content.since(since);
    if (!Content.allowsRead(states, offset, found, count) && file.content.isKnown()) {
      String read = FileModel.describe(Arrays.copyOf(found, count));
      object(
          file.content,
          "bytes",
          file,
          read + " of " + found.length + " at " + offset + ", but the file has " + states);
    }
  }

  private void object(Fact fact, String aspect, Object subject, String why) {
    if (fact.isKnown()) {
      throw new AssertionError(
          "wrong " + aspect + " from " + who + ": " + subject + " shows " + why);
    }
  }
}
