package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import io.lockstep.wire.message.CheckpointFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/** Describes the files of a checkpoint, for the master that copies them. Immutable. */
public final class CheckpointFiles {
  private static final int BUFFER_BYTES = 1 << 20;

  /** A file in the directory itself: what a peer names must not lead out of it. */
  private static final Pattern PLAIN = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,200}");

  private CheckpointFiles() {}

  /** Whether a peer or a backup may name a file so. */
  public static boolean isPlain(String name) {
    return PLAIN.matcher(name).matches();
  }

  /** The files of a checkpoint with size and checksum. Reads all of them. */
  public static List<CheckpointFile> describe(Path checkpoint) throws IOException {
    List<CheckpointFile> files = new ArrayList<>();
    for (Path file : DurableFiles.list(checkpoint)) {
      files.add(describeFile(file));
    }
    return files;
  }

  static CheckpointFile describeFile(Path file) throws IOException {
    return CheckpointFile.newBuilder()
        .setName(String.valueOf(file.getFileName()))
        .setSize(Files.size(file))
        .setCrc32C(checksum(file))
        .build();
  }

  /** The CRC32C of the file's bytes. */
  static int checksum(Path file) throws IOException {
    CRC32C crc = new CRC32C();
    ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      while (in.read(buffer) >= 0) {
        crc.update(buffer.flip());
        buffer.clear();
      }
    }
    return (int) crc.getValue();
  }
}
