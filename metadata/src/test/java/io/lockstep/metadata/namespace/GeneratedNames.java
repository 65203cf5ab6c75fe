package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.InodeRecord;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Positions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Adds many files to the store of a stopped single master, for {@code tools/bench/size}. They lie
 * in new directories of 1,000 below the root. The rows are written one table after another, in the
 * order of their keys, which is many times faster than executing creates. Confined to the main
 * thread.
 */
public final class GeneratedNames {
  private static final int PER_DIRECTORY = 1000;

  private final KvStore store;
  private final long firstInode;
  private final long count;

  /** By the index in a directory. */
  private final List<ByteString> names = new ArrayList<>();

  private final long[] positions = new long[PER_DIRECTORY];

  private GeneratedNames(KvStore store, long firstInode, long count) {
    this.store = store;
    this.firstInode = firstInode;
    this.count = count;
    for (int i = 0; i < PER_DIRECTORY; i++) {
      names.add(ByteString.copyFromUtf8(String.format("file-%04d", i)));
      positions[i] = Positions.after(i == 0 ? 0 : positions[i - 1]);
    }
  }

  /** STORE VOLUME FIRST_INODE COUNT SIZE_BYTES. The directories get the numbers after the files. */
  public static void main(String[] args) throws IOException {
    try (KvStore store = RocksKvStore.open(Path.of(args[0]))) {
      new GeneratedNames(store, Long.parseLong(args[2]), Long.parseLong(args[3]))
          .add(args[1], Long.parseLong(args[4]));
    }
  }

  private void add(String volumeName, long sizeBytes) {
    Timestamp now = Convert.timestamp(SystemClock.INSTANCE.wallTimeNs());
    VolumeRecord volume;
    try (KvStore.Batch batch = store.begin()) {
      volume = new Catalogue(batch).volume(volumeName);
      Check.that(new Rows(batch).nextInode() <= firstInode, "inode %d is used", firstInode);
      batch.put(KeyLayout.counter(), Keys.numbers(firstInode + count));
      Change change = new Change(batch, now);
      addDirectories(change, change.inode(volume.getRoot()));
      change.addUsage(volume.getVolume(), new Usage(count, count * sizeBytes), Usage.NONE);
      change.save();
      batch.commit();
    }
    long set = volume.getSets(0);
    Attributes.Builder file = Inodes.empty(0, volume.getVolume(), FileType.REGULAR, now);
    file.setMode(0644).setSet(set).setSize(sizeBytes);
    InodeRecord.Builder row = InodeRecord.newBuilder().setFormat(KeyLayout.FORMAT);
    fill((to, in, entry) ->
        to.put(
            KeyLayout.inode(entry.inode()),
            row.setAttributes(file.setInode(entry.inode())).build().toByteArray()));
    fill((to, in, entry) -> to.put(KeyLayout.name(in, entry.name()), entry.nameValue()));
    fill(
        (to, in, entry) -> to.put(KeyLayout.position(in, entry.position()), entry.positionValue()));
    fill((to, in, entry) ->
        to.put(KeyLayout.link(entry.inode(), in, entry.name()), KeyLayout.NOTHING));
    fill((to, in, entry) -> to.put(KeyLayout.setIndex(set, entry.inode()), KeyLayout.NOTHING));
    long id = volume.getVolume();
    fill((to, in, entry) -> to.put(KeyLayout.volumeIndex(id, entry.inode()), KeyLayout.NOTHING));
  }

  private void addDirectories(Change change, Inode root) {
    for (long done = 0; done < count; done += PER_DIRECTORY) {
      Inode directory = change.create(root.volume(), FileType.DIRECTORY);
      directory.change().setMode(0755);
      for (int i = 0; i < Math.min(PER_DIRECTORY, count - done); i++) {
        directory.nextPosition();
        directory.addEntries(1);
      }
      ByteString name = ByteString.copyFromUtf8("directory-" + directory.id());
      change.addEntry(root, name, directory, root.nextPosition());
    }
  }

  private interface Table {
    void put(KvTransaction batch, long directory, Dentry entry);
  }

  private void fill(Table table) {
    for (long done = 0; done < count; done += PER_DIRECTORY) {
      long directory = firstInode + count + done / PER_DIRECTORY;
      try (KvStore.Batch batch = store.begin()) {
        for (int i = 0; i < Math.min(PER_DIRECTORY, count - done); i++) {
          long inode = firstInode + done + i;
          table.put(
              batch, directory, new Dentry(names.get(i), inode, FileType.REGULAR, positions[i]));
        }
        batch.commit();
      }
    }
  }
}
