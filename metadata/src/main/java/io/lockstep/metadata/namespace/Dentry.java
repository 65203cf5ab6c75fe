package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;

/**
 * One name in a directory, as its two rows store it (see {@link KeyLayout}). Immutable.
 *
 * @param position its place in a listing
 */
record Dentry(ByteString name, long inode, FileType type, long position) {
  private static final int NUMBERS_BYTES = Long.BYTES + 1;

  boolean isDirectory() {
    return type == FileType.DIRECTORY;
  }

  /** Writes the three rows of this entry. The caller changes the inodes. */
  void put(KvTransaction state, long directory) {
    state.put(KeyLayout.name(directory, name), nameValue());
    state.put(KeyLayout.position(directory, position), positionValue());
    state.put(KeyLayout.link(inode, directory, name), KeyLayout.NOTHING);
  }

  void delete(KvTransaction state, long directory) {
    state.delete(KeyLayout.name(directory, name));
    state.delete(KeyLayout.position(directory, position));
    state.delete(KeyLayout.link(inode, directory, name));
  }

  byte[] nameValue() {
    return ByteBuffer.allocate(NUMBERS_BYTES + Long.BYTES)
        .putLong(inode)
        .put((byte) type.getNumber())
        .putLong(position)
        .array();
  }

  byte[] positionValue() {
    ByteBuffer value = ByteBuffer.allocate(NUMBERS_BYTES + name.size());
    value.putLong(inode).put((byte) type.getNumber());
    name.copyTo(value);
    return value.array();
  }

  static Dentry ofName(ByteString name, byte[] value) {
    Check.that(value.length == 17, "name row of %d bytes", value.length);
    ByteBuffer row = ByteBuffer.wrap(value);
    return new Dentry(name, row.getLong(), FileType.forNumber(row.get()), row.getLong());
  }

  static Dentry ofPosition(byte[] key, byte[] value) {
    Check.that(value.length > NUMBERS_BYTES, "position row of %d bytes", value.length);
    ByteBuffer row = ByteBuffer.wrap(value);
    long inode = row.getLong();
    FileType type = FileType.forNumber(row.get());
    ByteString name = ByteString.copyFrom(value, NUMBERS_BYTES, value.length - NUMBERS_BYTES);
    return new Dentry(name, inode, type, Keys.number(key, Keys.SECOND_ID));
  }
}
