package io.lockstep.simulation.mirror;

import static io.lockstep.simulation.work.Application.CALLER;
import static io.lockstep.simulation.work.Application.bytes;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.InodeFlags;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Changes a tree at random, in every way that a mirror must copy. Few names are in use, so that
 * they are often taken again. Refused calls are part of the game. Confined to one fiber.
 */
public final class TreeChurn {
  private record Entry(long directory, ByteString name, Attributes inode) {}

  private static final int MIB = 1 << 20;
  private static final RenameMode EXCHANGE = new RenameMode(false, true, false);
  private static final List<ByteString> NAMES =
      List.of(
          bytes("a"),
          bytes("b"),
          bytes("c"),
          bytes("d"),
          bytes("e"),
          bytes(".lockstep-0"),
          bytes("n".repeat(Limits.NAME_BYTES_MAX)),
          ByteString.copyFrom(new byte[] {(byte) 0xff, '\n'}));

  private final Vfs vfs;
  private final Random random;
  private final List<Entry> entries = new ArrayList<>();

  public TreeChurn(Vfs vfs, Random random) {
    this.vfs = vfs;
    this.random = random;
  }

  public void change(int count) {
    for (int i = 0; i < count; i++) {
      try {
        entries.clear();
        list(new Entry(0, ByteString.EMPTY, vfs.attributes(vfs.options().root())));
        changeOne();
      } catch (Outcome _) {
        // For example, the name is taken, the file is immutable, or a fault has hit.
      }
    }
  }

  private void list(Entry entry) throws Outcome {
    entries.add(entry);
    if (entry.inode.getType() == FileType.DIRECTORY) {
      long directory = entry.inode.getInode();
      for (ByteString name : WholeImage.names(vfs, directory)) {
        list(new Entry(directory, name, vfs.lookup(directory, name)));
      }
    }
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }

  /** The root if there is none of this type. */
  private Entry any(FileType type) {
    List<Entry> fitting = entries.stream().filter(each -> each.inode.getType() == type).toList();
    return fitting.isEmpty() ? entries.getFirst() : pick(fitting);
  }

  private void changeOne() throws Outcome {
    long directory = any(FileType.DIRECTORY).inode.getInode();
    ByteString name = pick(NAMES);
    Entry one = pick(entries);
    Entry other = pick(entries);
    Entry file = any(FileType.REGULAR);
    switch (random.nextInt(24)) {
      case 0, 1, 2 -> write(create(directory, name));
      case 3, 4 -> vfs.makeDirectory(CALLER, directory, name, random.nextInt(010000));
      case 5 -> makeSpecial(directory, name);
      case 6, 7 ->
          vfs.link(CALLER, (random.nextBoolean() ? file : one).inode.getInode(), directory, name);
      case 8, 9 -> vfs.rename(CALLER, one.directory, one.name, directory, name);
      case 10 -> vfs.rename(CALLER, one.directory, one.name, other.directory, other.name, EXCHANGE);
      case 11 -> invert(any(FileType.DIRECTORY), name);
      case 12 -> remove(one);
      case 13, 14, 15 -> write(file.inode);
      case 16 -> set(file, new AttributeChange().size(offset(file.inode)));
      case 17 -> {
        write(create(directory, bytes("saved")));
        vfs.rename(CALLER, directory, bytes("saved"), file.directory, file.name);
      }
      case 18 -> set(one, flags(pick(List.of(InodeFlags.IMMUTABLE, InodeFlags.APPEND_ONLY))));
      case 19, 20 -> changeBehindFlags();
      default -> changeAttributes(one);
    }
  }

  private Attributes create(long directory, ByteString name) throws Outcome {
    return vfs.makeNode(CALLER, directory, name, FileType.REGULAR, random.nextInt(010000), 0);
  }

  private void makeSpecial(long directory, ByteString name) throws Outcome {
    switch (random.nextInt(4)) {
      case 0 -> vfs.makeNode(CALLER, directory, name, FileType.FIFO, 0640, 0);
      case 1 ->
          vfs.makeNode(CALLER, directory, name, FileType.BLOCK_DEVICE, 0600, random.nextInt(3));
      default -> vfs.symlink(CALLER, directory, name, bytes("../" + random.nextInt(3)));
    }
  }

  /** A directory and its parent change places in the tree. */
  private void invert(Entry inner, ByteString name) throws Outcome {
    for (Entry outer : entries) {
      if (outer.inode.getInode() == inner.directory && outer.directory != 0) {
        vfs.rename(CALLER, inner.directory, inner.name, outer.directory, bytes("up"));
        vfs.rename(CALLER, outer.directory, outer.name, inner.inode.getInode(), name);
        vfs.rename(CALLER, outer.directory, bytes("up"), outer.directory, outer.name);
      }
    }
  }

  private void remove(Entry entry) throws Outcome {
    if (entry.inode.getType() != FileType.DIRECTORY) {
      vfs.unlink(CALLER, entry.directory, entry.name);
    } else if (entry.directory != 0) {
      for (Entry child : entries) {
        if (child.directory == entry.inode.getInode()) {
          remove(child);
        }
      }
      vfs.removeDirectory(CALLER, entry.directory, entry.name);
    }
  }

  private long offset(Attributes file) {
    return switch (random.nextInt(8)) {
      case 0 -> random.nextInt(3 * MIB);
      case 1 -> MIB * (1L + random.nextInt(2)) - random.nextInt(2) * 5000L;
      case 2, 3, 4 -> random.nextLong(file.getSize() + 1);
      default -> random.nextInt(4) * (long) Limits.BLOCK_BYTES;
    };
  }

  private void write(Attributes file) throws Outcome {
    long handle = vfs.files().open(CALLER, file.getInode(), OpenMode.READ_WRITE);
    try {
      for (int i = random.nextInt(4); i > 0; i--) {
        byte[] bytes = new byte[1 + random.nextInt(random.nextInt(12) == 0 ? 300_000 : 10_000)];
        random.nextBytes(bytes);
        if (random.nextInt(4) == 0) {
          vfs.files().allocate(handle, offset(file), bytes.length * 3L, true, true, false);
        } else {
          vfs.files().write(handle, offset(file), ByteBuffer.wrap(bytes), false);
        }
      }
      vfs.files().flush(handle);
    } finally {
      vfs.files().release(handle);
    }
    if (random.nextInt(4) == 0) {
      // No time may tell of the change.
      vfs.setAttributes(CALLER, file.getInode(), new AttributeChange().mtime(file.getMtime()));
    }
  }

  private static AttributeChange flags(int bits) {
    return new AttributeChange().flags(new InodeFlags(bits));
  }

  private void set(Entry entry, AttributeChange change) throws Outcome {
    vfs.setAttributes(CALLER, entry.inode.getInode(), change);
  }

  /** Both snapshots may then have the same flags around a change. */
  private void changeBehindFlags() throws Outcome {
    List<Entry> flagged = entries.stream().filter(each -> each.inode.getFlags() != 0).toList();
    for (Entry each : flagged) {
      set(each, flags(0));
    }
    change(2);
    for (Entry each : flagged) {
      set(each, flags(random.nextInt(3) == 0 ? 0 : each.inode.getFlags()));
    }
  }

  private void changeAttributes(Entry entry) throws Outcome {
    long inode = entry.inode.getInode();
    ByteString name = bytes(pick(List.of("user.a", "user.b", "trusted.c", "security.capability")));
    Timestamp time = Timestamp.newBuilder().setSeconds(random.nextInt()).setNanos(7).build();
    switch (random.nextInt(7)) {
      case 0 -> set(entry, new AttributeChange().mode(random.nextInt(010000)));
      case 1 -> set(entry, new AttributeChange().uid(random.nextInt(3)).gid(random.nextInt(3)));
      case 2 -> set(entry, new AttributeChange().mtime(time));
      case 3 -> vfs.setXattr(CALLER, inode, name, bytes("v" + random.nextInt(9)), false, false);
      case 4 -> vfs.removeXattr(CALLER, inode, name);
      default -> {
        ByteString kind = bytes("system.posix_acl_" + pick(List.of("access", "default")));
        vfs.setXattr(
            CALLER, inode, kind, random.nextInt(4) == 0 ? ByteString.EMPTY : acl(), false, false);
      }
    }
  }

  /** Entries for the owner, one user, the group, the mask and others. */
  private ByteString acl() {
    ByteBuffer list = ByteBuffer.allocate(44).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    for (int tag : List.of(1, 2, 4, 16, 32)) {
      list.putShort((short) tag).putShort((short) random.nextInt(8)).putInt(tag == 2 ? 1000 : -1);
    }
    return ByteString.copyFrom(list.array());
  }
}
