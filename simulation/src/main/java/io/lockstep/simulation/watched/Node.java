package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The model of one file, symbolic link or directory. Confined to the simulation. */
final class Node {
  /** A name in a directory, and what it leads to. Confined to the simulation. */
  record Place(Node directory, ByteString name, Timeline<Optional<Node>> target) {
    /** After all calls that have begun. Null if the name is free. */
    @Nullable Node node() {
      return target.newest().orElse(null);
    }

    @Override
    public String toString() {
      return directory.label + "/" + name.toStringUtf8();
    }
  }

  /** Any type of inode may have it. */
  static final ByteString XATTR = ByteString.copyFromUtf8("trusted.x");

  final String label;
  final boolean isDirectory;

  /** Empty unless it is a symbolic link. */
  final ByteString target;

  /** The value of {@link #XATTR}. */
  final Timeline<Optional<ByteString>> xattr = new Timeline<>(Optional.empty());

  final Timeline<Content> content = new Timeline<>(Content.EMPTY);
  final Timeline<Integer> mode;
  final Timeline<Integer> links;
  final FileTime atime = new FileTime();
  final FileTime mtime = new FileTime();
  final FileTime ctime = new FileTime();

  /** The names that programs use in this directory. */
  final List<Place> places = new ArrayList<>();

  /** 0 until the call that creates it has returned. */
  long inode;

  Node(String label, boolean isDirectory, ByteString target) {
    this.target = target;
    this.label = label;
    this.isDirectory = isDirectory;
    this.mode = new Timeline<>(target.isEmpty() ? 0700 : 0777);
    this.links = new Timeline<>(isDirectory ? 2 : 1);
  }

  List<Fact> facts() {
    return List.of(content, mode, links, xattr, atime, mtime, ctime);
  }

  boolean isRegular() {
    return !isDirectory && target.isEmpty();
  }

  boolean isRemoved() {
    return links.newest() == 0;
  }

  @Override
  public String toString() {
    return label + " (inode " + inode + ")";
  }
}
