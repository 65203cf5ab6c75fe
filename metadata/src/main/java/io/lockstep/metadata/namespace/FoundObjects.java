package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AdoptObjects.Item;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.util.List;

/**
 * Takes over objects that storage daemons hold, after the names were restored from a backup. A file
 * of the backup gets the size and time of its object. An object without an inode becomes a file in
 * {@code lost+found}. Confined to one mutation.
 */
final class FoundObjects {
  private static final String DIRECTORY = "lost+found";
  private static final int DIRECTORY_MODE = 0700;
  private static final int FILE_MODE = 0600;

  private final Change change;
  private final Inode root;
  private final long set;
  private Inode directory;

  FoundObjects(Change change, long root, long set) {
    this.change = change;
    this.root = change.inode(root);
    this.set = set;
  }

  void adopt(List<Item> items) {
    for (Item item : items) {
      Inode inode = change.inode(item.getInode());
      if (inode == null) {
        inode = make(item.getInode());
      }
      if (inode.isRegular()) {
        refresh(inode, item);
      }
    }
  }

  private static void refresh(Inode inode, Item item) {
    Attributes.Builder attributes = inode.change().setSize(item.getSize());
    inode.setMtime(item.getMtime(), Token.NONE);
    Token token = Convert.token(item.getToken());
    if (inode.sizeToken().isOlderThan(token)) {
      attributes.setSizeToken(item.getToken());
    }
    inode.setAllocated(false, 0);
    inode.wasChangedAt(item.getMtime());
  }

  private Inode make(long id) {
    if (directory == null) {
      directory = directory();
    }
    Inode made = change.create(id, root.volume(), FileType.REGULAR);
    made.change().setUid(root.uid()).setGid(root.gid()).setMode(FILE_MODE).setSet(set);
    change.transaction().put(KeyLayout.setIndex(set, id), KeyLayout.NOTHING);
    ByteString name = ByteString.copyFromUtf8("inode-" + id);
    change.addEntry(directory, name, made, directory.nextPosition());
    return made;
  }

  /** The directory for found files. If a file has its name, the directory gets a number. */
  private Inode directory() {
    ByteString name = ByteString.copyFromUtf8(DIRECTORY);
    Dentry taken = change.dentry(root, name);
    for (int number = 2; taken != null && !taken.isDirectory(); number++) {
      name = ByteString.copyFromUtf8(DIRECTORY + "-" + number);
      taken = change.dentry(root, name);
    }
    if (taken != null) {
      return change.inode(taken.inode());
    }
    Inode made = change.create(root.volume(), FileType.DIRECTORY);
    made.change().setUid(root.uid()).setGid(root.gid()).setMode(DIRECTORY_MODE);
    change.addEntry(root, name, made, root.nextPosition());
    return made;
  }
}
