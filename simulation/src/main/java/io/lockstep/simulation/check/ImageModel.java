package io.lockstep.simulation.check;

import io.lockstep.simulation.check.FileChange.Promise;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Knows which bytes a large, sparse file may have, whose changes overlap in time. A byte behind the
 * end counts as 0. Confined to the owner of its {@link History}.
 */
public final class ImageModel {
  private static final class Change extends FileChange {
    final int offset;
    final int end;

    /** Empty for a truncation, which leaves zeros. */
    final byte[] bytes;

    Change(String who, String file, int offset, byte[] bytes, long startNs) {
      super(0, who, file, startNs);
      this.offset = offset;
      this.end = bytes.length == 0 ? Integer.MAX_VALUE : offset + bytes.length;
      this.bytes = bytes;
    }

    byte at(int place) {
      return bytes.length == 0 ? 0 : bytes[place - offset];
    }
  }

  private final String name;
  private final Consumer<FileChange> opened;
  private final List<Change> changes = new ArrayList<>();

  ImageModel(String name, Consumer<FileChange> opened) {
    this.name = name;
    this.opened = opened;
    beginTruncation("nobody", 0, -1).end(Promise.DURABLE, -1);
  }

  /** A write begins that will not be buffered. */
  public FileChange beginWrite(String who, int offset, byte[] bytes, long nowNs) {
    Change change = new Change(who, name, offset, bytes, nowNs);
    changes.add(change);
    opened.accept(change);
    return change;
  }

  public FileChange beginTruncation(String who, int size, long nowNs) {
    return beginWrite(who, size, new byte[0], nowNs);
  }

  SnapshotImage.Expectation atCut() {
    List<Change> begun = List.copyOf(changes);
    List<Change> sure = begun.stream().filter(change -> change.isDone() && change.stays()).toList();
    return image -> {
      byte[] found = image.bytes(name);
      int[] borders =
          IntStream.concat(
                  IntStream.of(found.length),
                  begun.stream()
                      .flatMapToInt(change ->
                          IntStream.of(change.offset, change.offset + change.bytes.length)))
              .sorted()
              .distinct()
              .toArray();
      found = Arrays.copyOf(found, borders[borders.length - 1]);
      for (int i = 1; i < borders.length; i++) {
        int start = borders[i - 1];
        long lastNs = covering(sure, start).mapToLong(change -> change.startNs).max().orElseThrow();
        Change[] possible =
            covering(begun, start)
                .filter(change -> change.endNs() >= lastNs)
                .toArray(Change[]::new);
        for (int at = start; at < borders[i]; at++) {
          if (!explains(possible, at, found[at])) {
            throw image.wrong(name, "has the wrong byte " + found[at] + " at " + at);
          }
        }
      }
    };
  }

  private static Stream<Change> covering(List<Change> changes, int place) {
    return changes.stream().filter(change -> change.offset <= place && place < change.end);
  }

  private static boolean explains(Change[] possible, int place, byte found) {
    for (Change change : possible) {
      if (change.at(place) == found) {
        return true;
      }
    }
    return false;
  }
}
