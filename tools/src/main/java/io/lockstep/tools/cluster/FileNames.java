package io.lockstep.tools.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.FindPaths;
import io.lockstep.wire.message.FindPathsReply;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Names inodes for people: by volume, and path in it. The master knows both. A file with several
 * links has one of their paths. Immutable.
 */
public final class FileNames {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(8);

  /**
   * @param volume empty if the inode does not exist any more
   * @param path from the root of the volume, or a note if the file has none
   */
  public record Name(String volume, String path) {}

  private final Map<Long, Name> names;

  private final Map<Long, Long> files;

  private FileNames(Map<Long, Name> names, Map<Long, Long> files) {
    this.names = names;
    this.files = files;
  }

  public static FileNames of(AdminConnection connection, Collection<Long> inodes) throws Outcome {
    List<Long> asked = inodes.stream().distinct().toList();
    Map<Long, Name> names = new HashMap<>();
    Map<Long, Long> files = new HashMap<>();
    Map<Long, String> volumes = asked.isEmpty() ? Map.of() : volumes(connection);
    while (names.size() < asked.size()) {
      List<Long> rest = asked.subList(names.size(), asked.size());
      FindPaths find = FindPaths.newBuilder().addAllInodes(rest).build();
      List<FindPathsReply.Row> rows =
          connection
              .ask(Request.newBuilder().setFindPaths(find).build(), ASK_NS)
              .getFindPaths()
              .getRowsList();
      for (int i = 0; i < rows.size(); i++) {
        FindPathsReply.Row row = rows.get(i);
        String path = shown(row.getPath(), rest.get(i), row.getFile()) + part(row.getOffset());
        if (row.getFile() != 0) {
          files.put(rest.get(i), row.getFile());
        }
        names.put(rest.get(i), new Name(volumes.getOrDefault(row.getVolume(), ""), path));
      }
    }
    return new FileNames(names, files);
  }

  private static Map<Long, String> volumes(AdminConnection connection) throws Outcome {
    Request list = Request.newBuilder().setListVolumes(ListVolumes.getDefaultInstance()).build();
    Map<Long, String> names = new HashMap<>();
    for (VolumeRow row : connection.ask(list, ASK_NS).getListVolumes().getVolumesList()) {
      names.put(row.getVolume(), row.getName());
    }
    return names;
  }

  /**
   * @param file of which the inode is a piece; 0 = not known
   */
  public static String shown(ByteString path, long inode, long file) {
    return path.isEmpty() ? nameless(file == 0 ? inode : file) : path.toStringUtf8();
  }

  /** Follows a path if sizes and offsets are those within the segment that begins here. */
  public static String part(long offset) {
    return offset == 0 ? "" : " (its part from byte " + offset + " on)";
  }

  /** What to call a file without a name: it is deleted, only open, or kept for a snapshot. */
  public static String nameless(long inode) {
    return "inode " + inode + " (deleted, or only in a snapshot)";
  }

  public Name of(long inode) {
    return names.getOrDefault(inode, new Name("", nameless(inode)));
  }

  /** The inode that {@code stat} shows: for a segment, that of its file. */
  public long fileOf(long inode) {
    return files.getOrDefault(inode, inode);
  }
}
