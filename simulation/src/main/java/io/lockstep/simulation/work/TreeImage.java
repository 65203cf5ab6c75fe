package io.lockstep.simulation.work;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * All that a mount shows below one directory. Immutable.
 *
 * @param byPath type, mode and bytes of each entry, in words
 * @param byInode the bytes of each regular file that has some
 */
public record TreeImage(Map<String, String> byPath, Map<Long, String> byInode) {
  private static final String LOST = "lost";

  private enum Way {
    PLAIN,
    COMPLETING,
    ACCEPTING_LOSS
  }

  /**
   * Mounts the volume, reads the directory with this path, and unmounts. No mount may be running.
   */
  public static TreeImage read(Cluster cluster, String volume, String... path) {
    return read(cluster, volume, Way.PLAIN, path);
  }

  /**
   * Also truncates each large file without a tail to its size. Until then, a restore may complete
   * the call that a fault has broken off.
   */
  public static TreeImage readCompleted(Cluster cluster) {
    return read(cluster, Cluster.VOLUME, Way.COMPLETING);
  }

  /**
   * Requires the snapshot to equal this image, but for files that say that a restore has lost them.
   */
  public void requireRestOf(Cluster cluster, String snapshot) {
    TreeImage rest = read(cluster, Cluster.VOLUME, Way.ACCEPTING_LOSS, ".snapshots", snapshot);
    rest.byPath.values().stream()
        .filter(entry -> entry.endsWith(LOST))
        .forEach(_ -> cluster.time().withdraw("a snapshot's file that a restore has lost"));
    rest.byPath.replaceAll(
        (path, entry) -> entry.endsWith(LOST) ? byPath.getOrDefault(path, entry) : entry);
    rest.requireSameAs(this, "P34 snapshot " + snapshot + " after a restore");
  }

  private static TreeImage read(Cluster cluster, String volume, Way way, String... path) {
    // Killed mounts hold a call up for a grace period, which may be longer than its deadline.
    cluster.await(
        "the sessions of killed mounts to end",
        20,
        () -> cluster.masters().catalogue(Catalogue::sessions).isEmpty());
    MountNode mount = cluster.mounts().getFirst();
    mount.start(volume);
    cluster.await("a mount of " + volume, 60, mount::isMounted);
    TreeImage image = new TreeImage(new TreeMap<>(), new TreeMap<>());
    mount
        .fibers()
        .start(
            mount.host(),
            "image",
            () -> {
              image.addTree(mount.vfs(), path, way);
              mount.unmount();
            });
    cluster.await(volume + " to be read", 120, () -> !mount.host().isUp());
    return image;
  }

  private void addTree(Vfs vfs, String[] path, Way way) {
    try {
      long top = vfs.options().root();
      for (String name : path) {
        top = vfs.lookup(top, Application.bytes(name)).getInode();
      }
      addDirectory(vfs, top, "", way);
    } catch (Outcome e) {
      throw new AssertionError(
          "/" + String.join("/", path) + " cannot be read, though nothing is wrong any more: " + e,
          e);
    }
  }

  private void addDirectory(Vfs vfs, long directory, String prefix, Way way) throws Outcome {
    for (String name : names(vfs, directory)) {
      Attributes entry = vfs.lookup(directory, Application.bytes(name));
      String bytes = "";
      if (entry.getType() == FileType.DIRECTORY) {
        addDirectory(vfs, entry.getInode(), prefix + name + "/", way);
      } else if (entry.getType() == FileType.REGULAR && entry.getSize() > 0) {
        bytes = digest(vfs, entry, way);
        byInode.put(entry.getInode(), bytes);
      }
      if (way == Way.COMPLETING && entry.hasLayout() && !entry.getLayout().hasTail()) {
        vfs.setAttributes(
            Application.CALLER, entry.getInode(), new AttributeChange().size(entry.getSize()));
      }
      byPath.put(
          prefix + name,
          entry.getType() + " " + Integer.toOctalString(entry.getMode()) + " " + bytes);
    }
  }

  static List<String> names(Vfs vfs, long directory) throws Outcome {
    List<String> names = new ArrayList<>();
    long handle = vfs.directories().open(directory);
    vfs.directories().read(handle, 0, false, (name, _, _, _, _) -> names.add(name.toStringUtf8()));
    vfs.directories().release(handle);
    names.removeAll(List.of(".", ".."));
    return names;
  }

  private static String digest(Vfs vfs, Attributes file, Way way) throws Outcome {
    long handle = vfs.files().open(Application.CALLER, file.getInode(), OpenMode.READ);
    ByteBuffer bytes =
        ByteBuffer.allocate((int) Math.min(file.getSize(), Limits.PAYLOAD_BYTES_MAX));
    CRC32C crc = new CRC32C();
    try {
      for (long offset = 0; offset < file.getSize(); offset += bytes.capacity()) {
        crc.update(bytes.array(), 0, vfs.files().read(handle, offset, bytes.clear()));
      }
    } catch (Outcome e) {
      if (way == Way.ACCEPTING_LOSS && e.getMessage().contains("metadata restore")) {
        return LOST;
      }
      throw e;
    } finally {
      vfs.files().release(handle);
    }
    return file.getSize() + " bytes with CRC " + Long.toHexString(crc.getValue());
  }

  public void requireSameAs(TreeImage expected, String what) {
    requireEqual(expected.byPath.keySet(), byPath, expected.byPath, what);
    requireEqual(byPath.keySet(), byPath, expected.byPath, what);
  }

  /** The files may have other names, and there may be more of them. */
  public void requireFilesOf(TreeImage expected, String what) {
    requireEqual(expected.byInode.keySet(), byInode, expected.byInode, what);
  }

  private static <K> void requireEqual(
      Set<K> keys, Map<K, String> found, Map<K, String> expected, String what) {
    for (K key : keys) {
      if (!Objects.equals(found.get(key), expected.get(key))) {
        throw new AssertionError(
            what + ": " + key + " is " + found.get(key) + ", expected " + expected.get(key));
      }
    }
  }
}
