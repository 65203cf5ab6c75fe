package io.lockstep.metadata.store;

import io.lockstep.core.Checksums;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The content of a master's file {@code identity}. Immutable. */
record MasterIdentity(long cluster, String master, int level) {
  static final String FIRST = "m1";
  private static final String KIND = "lockstep-master";

  MasterIdentity(long cluster, String master) {
    this(cluster, master, FeatureLevel.FIRST);
  }

  /**
   * Whether the file is missing, unreadable or has a wrong checksum. Later formats keep that line.
   */
  static boolean isLost(Path file) throws IOException {
    return !hasChecksum(new String(DurableFiles.readOrEmpty(file), StandardCharsets.ISO_8859_1));
  }

  private static boolean hasChecksum(String text) {
    int crcAt = text.lastIndexOf("crc32c ");
    return crcAt >= 0 && text.substring(crcAt).equals(crcLine(text.substring(0, crcAt)));
  }

  static byte[] encode(MasterIdentity identity) {
    String lines =
        String.format(
            Locale.ROOT,
            "%s %d\ncluster %016x\nmaster %s\n",
            KIND,
            identity.level(),
            identity.cluster(),
            identity.master());
    return (lines + crcLine(lines)).getBytes(StandardCharsets.US_ASCII);
  }

  private static String crcLine(String lines) {
    int crc = Checksums.crc32c(lines.getBytes(StandardCharsets.ISO_8859_1));
    return String.format(Locale.ROOT, "crc32c %08x\n", crc);
  }

  static MasterIdentity decode(Path file) throws IOException {
    String text = Files.readString(file, StandardCharsets.ISO_8859_1);
    List<String> lines = text.lines().toList();
    String[] head = lines.isEmpty() ? new String[0] : lines.getFirst().split(" ", -1);
    if (head.length != 2 || !head[0].equals(KIND)) {
      throw new IOException(
          "directory " + file.getParent() + " is not a master's data directory: see " + file);
    }
    int version = number(head[1]);
    if (version > FeatureLevel.HIGHEST) {
      throw new IOException(
          "data directory "
              + file.getParent()
              + " has format "
              + version
              + ", newer than the "
              + FeatureLevel.HIGHEST
              + " that this version of lockstep knows: use a newer lockstep");
    }
    if (version < 1 || !hasChecksum(text)) {
      throw new IOException("file " + file + " is damaged: its checksum does not match");
    }
    Map<String, String> fields = new HashMap<>();
    for (String line : lines) {
      int space = line.indexOf(' ');
      if (space > 0) {
        fields.put(line.substring(0, space), line.substring(space + 1));
      }
    }
    try {
      return new MasterIdentity(
          Long.parseUnsignedLong(fields.getOrDefault("cluster", ""), 16),
          fields.getOrDefault("master", FIRST),
          version);
    } catch (NumberFormatException e) {
      throw new IOException("file " + file + " names no cluster", e);
    }
  }

  private static int number(String text) {
    try {
      return Integer.parseInt(text);
    } catch (NumberFormatException _) {
      return 0;
    }
  }
}
