package io.lockstep.fs.fuse;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Spells the options of a mount for mount(2) and for fusermount. Of two opposite options the later
 * one counts, and only the result is passed on: newer versions of fusermount3 refuse {@code atime}.
 * A mount has {@code nosuid} and {@code nodev} unless an option cancels them, and so has a
 * read-only one {@code noatime}. Immutable.
 */
final class KernelOptions {
  /** The flags of mount(2), each with the option that sets it and the one that clears it. */
  private enum Flag {
    READ_ONLY(1, "ro", "rw"),
    NO_SETUID(1 << 1, "nosuid", "suid"),
    NO_DEVICES(1 << 2, "nodev", "dev"),
    NO_PROGRAMS(1 << 3, "noexec", "exec"),
    SYNCHRONOUS(1 << 4, "sync", "async"),
    SYNCHRONOUS_NAMES(1 << 7, "dirsync", "nodirsync"),
    NO_ACCESS_TIMES(1 << 10, "noatime", "atime");

    final int bit;
    final String on;
    final String off;

    Flag(int bit, String on, String off) {
      this.bit = bit;
      this.on = on;
      this.off = off;
    }
  }

  private final MountOptions options;
  private final Set<Flag> flags = EnumSet.of(Flag.NO_SETUID, Flag.NO_DEVICES);

  /** Options that are no flags. The kernel reads them as text. */
  private final List<String> words = new ArrayList<>(List.of("default_permissions"));

  KernelOptions(MountOptions options) {
    this.options = options;
    if (options.readOnly()) {
      flags.add(Flag.READ_ONLY);
      flags.add(Flag.NO_ACCESS_TIMES);
    }
    if (options.allowOther()) {
      words.add("allow_other");
    }
    options.kernelOptions().forEach(this::add);
  }

  private void add(String option) {
    for (Flag flag : Flag.values()) {
      if (option.equals(flag.on)) {
        flags.add(flag);
        return;
      } else if (option.equals(flag.off)) {
        flags.remove(flag);
        return;
      }
    }
    words.add(option);
  }

  /** The flags for mount(2). */
  long flags() {
    return flags.stream().mapToLong(flag -> flag.bit).sum();
  }

  /** The text for mount(2). Nothing is escaped: a {@code context=} with commas has its quotes. */
  String text(int device, int uid, int gid) {
    return String.join(",", words)
        + ",fd="
        + device
        + ",rootmode=40000,user_id="
        + Integer.toUnsignedString(uid)
        + ",group_id="
        + Integer.toUnsignedString(gid);
  }

  /** The argument of fusermount's {@code -o}. It takes escapes only in the source. */
  String forFusermount() {
    List<String> all = new ArrayList<>();
    Stream.concat(flags.stream().map(flag -> flag.on), words.stream()).forEach(all::add);
    if (options.nonEmpty()) {
      // Version 2 needs this, and version 3 ignores it.
      all.add("nonempty");
    }
    all.add("fsname=" + options.source().replace("\\", "\\\\").replace(",", "\\,"));
    all.add("subtype=lockstep");
    return String.join(",", all);
  }
}
