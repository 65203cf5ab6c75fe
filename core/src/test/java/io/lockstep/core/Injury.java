package io.lockstep.core;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/**
 * One thing that a disk does to one file of a directory. Immutable.
 *
 * @param file relative to the directory
 */
public record Injury(Path file, Kind kind, int offset) {
  private static final int SECTOR_BYTES = 512;

  /** What happens at the offset. */
  public enum Kind {
    /** One bit of the byte flips. */
    FLIPPED,
    /** The file ends there. */
    CUT,
    /** The sector that begins there reads as zeros. */
    ZEROED,
    /** The whole file is gone. */
    LOST
  }

  /** Each injury that {@code file} in {@code directory} can have. */
  public static List<Injury> all(Path directory, Path file) throws IOException {
    List<Injury> all = new ArrayList<>(List.of(new Injury(file, Kind.LOST, 0)));
    long size = Files.size(directory.resolve(file));
    for (int offset = 0; offset < size; offset++) {
      all.add(new Injury(file, Kind.FLIPPED, offset));
      all.add(new Injury(file, Kind.CUT, offset));
      if (offset % SECTOR_BYTES == 0) {
        all.add(new Injury(file, Kind.ZEROED, offset));
      }
    }
    return all;
  }

  /** At most {@code count} of each kind. {@code -Dseed} chooses others. */
  public static List<Injury> sample(List<Injury> injuries, int count) {
    List<Injury> shuffled = new ArrayList<>(injuries);
    Collections.shuffle(shuffled, new Random(Long.getLong("seed", 1)));
    return Stream.of(Kind.values())
        .flatMap(kind -> shuffled.stream().filter(each -> each.kind == kind).limit(count))
        .toList();
  }

  /** The files below {@code directory}, relative to it, by name. */
  public static List<Path> files(Path directory) throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(Files::isRegularFile).map(directory::relativize).sorted().toList();
    }
  }

  /** Makes {@code copy}, which must not exist, a copy of {@code sound} with this injury. */
  public Path applyToCopy(Path sound, Path copy) throws IOException {
    try (Stream<Path> all = Files.walk(sound)) {
      for (Path path : all.toList()) {
        Files.copy(path, copy.resolve(sound.relativize(path)));
      }
    }
    apply(copy);
    return copy;
  }

  /** Changes the file in place, so that its hard links suffer, too. */
  public void apply(Path directory) throws IOException {
    Path path = directory.resolve(file);
    byte[] bytes = Files.readAllBytes(path);
    switch (kind) {
      case FLIPPED -> bytes[offset] ^= (byte) (1 << offset % Byte.SIZE);
      case CUT -> bytes = Arrays.copyOf(bytes, offset);
      case ZEROED ->
          Arrays.fill(bytes, offset, Math.min(bytes.length, offset + SECTOR_BYTES), (byte) 0);
      case LOST -> {
        Files.delete(path);
        return;
      }
    }
    Files.write(path, bytes);
  }
}
