package io.lockstep.simulation.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.IntSummaryStatistics;
import java.util.List;

/**
 * The bytes of one object, and each version since its last sync: a crash may leave a mix of them.
 */
final class BytesModel {
  private final List<byte[]> versions = new ArrayList<>(List.of(new byte[0]));

  byte[] now() {
    return versions.get(versions.size() - 1);
  }

  /** Adds a version of this size, which the caller may change. */
  byte[] next(int size) {
    versions.add(Arrays.copyOf(now(), size));
    return now();
  }

  /** A sync that began at this version has ended. */
  void onDurable(byte[] version) {
    versions.subList(0, versions.indexOf(version)).clear();
  }

  /** Checks what a crash or a full disk has left, and goes on from there. */
  void onInterrupted(byte[] found) {
    IntSummaryStatistics sizes = versions.stream().mapToInt(v -> v.length).summaryStatistics();
    assertThat(found.length).as("size").isBetween(sizes.getMin(), sizes.getMax());
    int first = Arrays.mismatch(found, now());
    for (int at = first; at >= 0 && at < found.length; at++) {
      if (!wasWritten(at, found[at])) {
        throw new AssertionError("byte " + at + " was not " + found[at] + " since the last sync");
      }
    }
    versions.add(found);
  }

  private boolean wasWritten(int at, byte value) {
    for (byte[] version : versions) {
      if (value == (at < version.length ? version[at] : 0)) {
        return true;
      }
    }
    return false;
  }
}
