package io.lockstep.simulation.mirror;

import static io.lockstep.simulation.work.Application.CALLER;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.zip.CRC32C;

/**
 * All that a mirror must copy of a tree, as ordinary calls of a mount show it. It shares no code
 * with the mirror's own check. Immutable.
 *
 * @param byPath in words
 */
public record WholeImage(SortedMap<String, String> byPath) {
  /** Must run on a fiber. */
  public static WholeImage read(Vfs vfs, long top) throws Outcome {
    WholeImage image = new WholeImage(new TreeMap<>());
    image.add(vfs, vfs.attributes(top), "", new HashMap<>());
    return image;
  }

  /** Sorted. */
  static List<ByteString> names(Vfs vfs, long directory) throws Outcome {
    List<ByteString> names = new ArrayList<>();
    long handle = vfs.directories().open(directory);
    try {
      vfs.directories().read(handle, 0, false, (name, _, _, _, _) -> names.add(name));
    } finally {
      vfs.directories().release(handle);
    }
    names.removeIf(name -> Set.of(".", "..").contains(name.toStringUtf8()));
    names.sort(ByteString.unsignedLexicographicalComparator());
    return names;
  }

  private void add(Vfs vfs, Attributes file, String path, Map<Long, String> firstPaths)
      throws Outcome {
    long inode = file.getInode();
    String first = firstPaths.putIfAbsent(inode, path);
    if (first != null) {
      byPath.put(path, "a link of " + first);
      return;
    }
    SortedMap<String, Integer> xattrs = new TreeMap<>();
    for (ByteString name : vfs.listXattr(CALLER, inode)) {
      xattrs.put(name.toStringUtf8(), vfs.getXattr(inode, name).hashCode());
    }
    Object content =
        switch (file.getType()) {
          case REGULAR -> bytes(vfs, file);
          case SYMLINK -> vfs.readLink(inode).toStringUtf8();
          default -> file.getRdev();
        };
    String owner =
        Integer.toOctalString(file.getMode()) + " " + file.getUid() + ":" + file.getGid();
    String time = file.getMtime().getSeconds() + "." + file.getMtime().getNanos();
    byPath.put(
        path,
        "%s %s, links %d, flags %d, mtime %s, %s, %s"
            .formatted(
                file.getType(), owner, file.getNlink(), file.getFlags(), time, xattrs, content));
    if (file.getType() == FileType.DIRECTORY) {
      for (ByteString name : names(vfs, inode)) {
        String shown = name.toString(StandardCharsets.ISO_8859_1);
        add(vfs, vfs.lookup(inode, name), path + "/" + shown, firstPaths);
      }
    }
  }

  private static String bytes(Vfs vfs, Attributes file) throws Outcome {
    long handle = vfs.files().open(CALLER, file.getInode(), OpenMode.READ);
    ByteBuffer bytes =
        ByteBuffer.allocate((int) Math.min(file.getSize(), Limits.PAYLOAD_BYTES_MAX));
    CRC32C crc = new CRC32C();
    try {
      for (long offset = 0; offset < file.getSize(); offset += bytes.capacity()) {
        crc.update(bytes.array(), 0, vfs.files().read(handle, offset, bytes.clear()));
      }
    } finally {
      vfs.files().release(handle);
    }
    return file.getSize() + " bytes with CRC " + Long.toHexString(crc.getValue());
  }

  public void requireSameAs(WholeImage expected, String what) {
    Set<String> paths = new TreeSet<>(Comparator.reverseOrder());
    paths.addAll(byPath.keySet());
    paths.addAll(expected.byPath.keySet());
    for (String path : paths) {
      if (!Objects.equals(byPath.get(path), expected.byPath.get(path))) {
        throw new AssertionError(
            "P51 %s: '%s' is %s, expected %s"
                .formatted(what, path, byPath.get(path), expected.byPath.get(path)));
      }
    }
  }
}
