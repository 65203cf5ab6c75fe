package io.lockstep.fs.vfs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.ProgramUses;
import io.lockstep.wire.posix.Inodes;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/**
 * Counts the descriptors through which this mount runs a file, or writes an executable one. The
 * master refuses the other use to other mounts (P60). It hears of a use with its open, and of its
 * end with the next renewal.
 *
 * <p>Guarded by its own lock.
 */
final class OpenPrograms {
  private record Use(long inode, boolean runs) {
    Use(long inode, OpenMode mode) {
      this(inode, !mode.write() && !mode.truncate());
    }
  }

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Use, Integer> counts = new HashMap<>();

  /** Those that the master has admitted, and that no list has left out since. */
  @GuardedBy("lock")
  private final Set<Use> admitted = new HashSet<>();

  /** The numbers of the opens that are under way. */
  @GuardedBy("lock")
  private final NavigableSet<Long> opening = new TreeSet<>();

  @GuardedBy("lock")
  private long lastNumber;

  /** One open. Confined to its thread. */
  final class Claim implements AutoCloseable {
    private final long inode;
    private final OpenMode mode;

    /** 0 = the open neither runs nor changes the file. */
    private final long number;

    private final boolean known;
    private boolean asked;

    private Claim(long inode, OpenMode mode, long number, boolean known) {
      this.inode = inode;
      this.mode = mode;
      this.number = number;
      this.known = known;
    }

    /** Whether the master has to admit this open, even if it needs no message otherwise. */
    boolean needsMaster(Attributes file) {
      return number != 0 && !known && Inodes.isExecutable(file);
    }

    OpenInode request() {
      asked = true;
      return OpenInode.newBuilder()
          .setInode(inode)
          .setRuns(mode.program() && !mode.write())
          .setNumber(number)
          .build();
    }

    void onOpened(OpenFile file) {
      if (asked && file.mode().program()) {
        synchronized (lock) {
          admitted.add(new Use(inode, mode));
        }
      }
    }

    @Override
    public void close() {
      if (number != 0) {
        synchronized (lock) {
          opening.remove(number);
          if (known) {
            count(new Use(inode, mode), -1);
          }
        }
      }
    }
  }

  Claim beginOpen(long inode, OpenMode mode) {
    if (!mode.program() && !mode.write() && !mode.truncate()) {
      return new Claim(inode, mode, 0, false);
    }
    synchronized (lock) {
      Use use = new Use(inode, mode);
      boolean known = admitted.contains(use);
      if (known) {
        count(use, 1);
      }
      opening.add(++lastNumber);
      return new Claim(inode, mode, lastNumber, known);
    }
  }

  void add(OpenFile file) {
    count(file, 1);
  }

  void remove(OpenFile file) {
    count(file, -1);
  }

  private void count(OpenFile file, int change) {
    if (file.mode().program()) {
      synchronized (lock) {
        count(new Use(file.inode(), file.mode()), change);
      }
    }
  }

  @GuardedBy("lock")
  private void count(Use use, int change) {
    counts.merge(use, change, (before, _) -> before + change == 0 ? null : before + change);
  }

  /** The list for a renewal. It says nothing about the opens that are under way. */
  ProgramUses list() {
    synchronized (lock) {
      admitted.retainAll(counts.keySet());
      ProgramUses.Builder all =
          ProgramUses.newBuilder()
              .setNumber(opening.isEmpty() ? ++lastNumber : opening.first() - 1);
      for (Use use : counts.keySet().stream().limit(Limits.PROGRAM_USES_MAX).toList()) {
        if (use.runs) {
          all.addRunning(use.inode);
        } else {
          all.addWritten(use.inode);
        }
      }
      return all.build();
    }
  }
}
