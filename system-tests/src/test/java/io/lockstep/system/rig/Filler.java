package io.lockstep.system.rig;

import java.io.IOException;
import java.nio.file.Path;

/** Fills a filesystem, as one of its users could. Stateless. */
public final class Filler {
  private Filler() {}

  /** Reserves ever smaller files in a new directory, until the filesystem takes no more. */
  public static void fill(Path directory) throws IOException {
    TestCluster.shell(
        """
        mkdir -p "$1"; kib=262144
        while [ $kib -ge 4 ]; do
          file=$(mktemp -p "$1") || break
          fallocate -l ${kib}KiB "$file" || kib=$((kib / 4))
        done
        """,
        directory);
  }
}
