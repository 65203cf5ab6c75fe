package io.lockstep.fs.fuse;

import io.lockstep.linux.NativeText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The mounts of this machine, oldest first, from {@code /proc/self/mountinfo}. Immutable. */
public record MountTable(List<Row> rows) {
  /**
   * One mount.
   *
   * @param parent the id of the mount that it is mounted in
   * @param device the device number as the kernel keeps it, which also names a FUSE connection
   * @param directory a text, since this JVM may have no path for another program's name
   * @param owner the user who made a FUSE mount, or {@link #NO_OWNER}
   */
  public record Row(int id, int parent, int device, String directory, String type, long owner) {
    public boolean isLockstep() {
      return MountTable.isLockstep(type);
    }
  }

  /** The type of Lockstep's mounts without a {@link SyncDevice}. */
  public static final String LOCKSTEP = "fuse.lockstep";

  /** The type of those with one. */
  public static final String LOCKSTEP_ON_DEVICE = "fuseblk.lockstep";

  static final long NO_OWNER = -1;
  private static final String AUTOFS = "autofs";

  private static final Path MOUNT_INFO = Path.of("/proc/self/mountinfo");
  private static final int MINOR_BITS = 20;
  private static final int DEVICE_INDEX = 2;
  private static final int DIRECTORY_INDEX = 4;
  private static final String OWNER = "user_id=";

  public MountTable {
    rows = List.copyOf(rows);
  }

  public static boolean isLockstep(String type) {
    return type.equals(LOCKSTEP) || type.equals(LOCKSTEP_ON_DEVICE);
  }

  public static MountTable read() throws IOException {
    return read(MOUNT_INFO);
  }

  /** The table that some process sees, from its file in {@code /proc}. */
  public static MountTable read(Path mountInfo) throws IOException {
    return parse(Files.readString(mountInfo, StandardCharsets.ISO_8859_1));
  }

  static MountTable parse(String mountInfo) {
    List<Row> rows = new ArrayList<>();
    for (String line : mountInfo.lines().toList()) {
      String[] fields = line.split(" ");
      int separator = List.of(fields).indexOf("-");
      if (separator > DIRECTORY_INDEX && fields.length > separator + 2) {
        rows.add(
            new Row(
                Integer.parseInt(fields[0]),
                Integer.parseInt(fields[1]),
                device(fields[DEVICE_INDEX]),
                unescape(fields[DIRECTORY_INDEX]),
                fields[separator + 1],
                owner(fields[fields.length - 1])));
      }
    }
    return new MountTable(rows);
  }

  private static int device(String majorAndMinor) {
    String[] parts = majorAndMinor.split(":", -1);
    return Integer.parseInt(parts[0]) << MINOR_BITS | Integer.parseInt(parts[1]);
  }

  /** A device number as the table spells it. */
  static String majorAndMinor(long device) {
    return (device >> MINOR_BITS) + ":" + (device & ((1 << MINOR_BITS) - 1));
  }

  private static long owner(String options) {
    return Stream.of(options.split(","))
        .filter(option -> option.startsWith(OWNER))
        .map(option -> Long.parseLong(option.substring(OWNER.length())))
        .findFirst()
        .orElse(NO_OWNER);
  }

  /** The topmost mount on exactly this directory. The trigger of an automounter is no mount. */
  public Optional<Row> on(Path directory) {
    String absolute = directory.toAbsolutePath().normalize().toString();
    return rows.stream()
        .filter(row -> row.directory().equals(absolute))
        .reduce((_, b) -> b)
        .filter(row -> !row.type().equals(AUTOFS));
  }

  /** Whether this directory is the trigger of an automounter, or lies in one. */
  public boolean isAutomounted(Path directory) {
    String path = directory + "/";
    return rows.stream()
        .filter(row -> path.startsWith(row.directory() + "/"))
        .reduce((_, b) -> b)
        .filter(row -> row.type().equals(AUTOFS))
        .isPresent();
  }

  /** The mount of Lockstep on this directory, dead or alive, if it is the topmost one there. */
  public Optional<Row> ofLockstepOn(Path directory) {
    return on(directory).filter(Row::isLockstep);
  }

  /**
   * Whether something is mounted inside the mount on this directory, or inside a bind mount of it.
   * Does not see what only other mount namespaces have.
   */
  boolean hasMountsBelow(Path directory) {
    Row mount = on(directory).orElse(null);
    if (mount == null) {
      return false;
    }
    Set<Integer> same =
        rows.stream()
            .filter(row -> row.device() == mount.device())
            .map(Row::id)
            .collect(Collectors.toSet());
    return rows.stream().anyMatch(row -> same.contains(row.parent()));
  }

  /** Decodes the kernel's octal escapes of blanks, tabs, newlines and backslashes. */
  public static String unescape(String field) {
    byte[] raw = field.getBytes(StandardCharsets.ISO_8859_1);
    ByteArrayOutputStream plain = new ByteArrayOutputStream(raw.length);
    for (int i = 0; i < raw.length; i++) {
      if (raw[i] == '\\' && field.substring(i + 1).matches("[0-7]{3}(?s).*")) {
        plain.write(Integer.parseInt(new String(raw, i + 1, 3, StandardCharsets.ISO_8859_1), 8));
        i += 3;
      } else {
        plain.write(raw[i]);
      }
    }
    return plain.toString(NativeText.CHARSET);
  }

  /** As {@link #hasMountsBelow} of the present table; true if that cannot be read. */
  static boolean mayHaveMountsBelow(Path mountPoint) {
    try {
      return read().hasMountsBelow(mountPoint);
    } catch (IOException _) {
      return true;
    }
  }
}
