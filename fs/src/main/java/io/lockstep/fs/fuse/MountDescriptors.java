package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.SYS_KCMP;
import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.fs.kernel.ProcessTree;
import io.lockstep.fs.kernel.ProgramDescriptor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds the descriptors that programs have of a file on this mount. Safe for threads. */
final class MountDescriptors {
  private static final long KCMP_FILE = 0;

  private final Path mountPoint;

  /** Null until the first look. Without a row, a file on any filesystem counts. */
  private volatile Optional<MountTable.Row> own;

  MountDescriptors(Path mountPoint) {
    this.mountPoint = mountPoint;
  }

  /** To be called early, because a lazy unmount takes this mount from the table. */
  void findMount() {
    if (own == null) {
      own = tableOf("self").ofLockstepOn(mountPoint);
    }
  }

  /** One descriptor for each open file, so without duplicates. */
  List<ProgramDescriptor> of(int thread, long inode) {
    List<ProgramDescriptor> found = new ArrayList<>();
    for (ProgramDescriptor each : ProgramDescriptor.of(thread)) {
      if (each.inode() == inode
          && each.hasPath()
          && mayBeHere(each)
          && found.stream().noneMatch(known -> isSameOpenFile(each, known))) {
        found.add(each);
      }
    }
    return found;
  }

  /** Whether the thread surely lives on without a descriptor of the file. */
  boolean hasClosed(int thread, long inode) {
    List<ProgramDescriptor> all = ProgramDescriptor.of(thread);
    return !all.isEmpty()
        && all.stream().noneMatch(each -> each.inode() == inode && mayBeHere(each));
  }

  private boolean mayBeHere(ProgramDescriptor descriptor) {
    findMount();
    MountTable.Row here = own.orElse(null);
    return here == null
        || Stream.of("self", String.valueOf(descriptor.thread()))
            .flatMap(process -> tableOf(process).rows().stream())
            .filter(row -> row.id() == descriptor.mount())
            .allMatch(row -> row.device() == here.device());
  }

  /**
   * Whether both stem from one open(2). Where kcmp(2) is forbidden, as in many containers, a
   * process is taken to have inherited the descriptor of its ancestor.
   */
  static boolean isSameOpenFile(ProgramDescriptor one, ProgramDescriptor earlier) {
    // Like a link in /proc, kcmp(2) waits for an execve(2).
    int order =
        ProcessTree.isInExec(one.thread()) || ProcessTree.isInExec(earlier.thread())
            ? -1
            : FILES.syscall(
                SYS_KCMP,
                (long) one.thread(),
                (long) earlier.thread(),
                KCMP_FILE,
                (long) one.number(),
                (long) earlier.number());
    return order >= 0
        ? order == 0
        : one.thread() != earlier.thread()
            && one.number() == earlier.number()
            && ProcessTree.isWithin(one.thread(), earlier.thread());
  }

  private static MountTable tableOf(String process) {
    try {
      return MountTable.read(Path.of("/proc", process, "mountinfo"));
    } catch (IOException _) {
      return new MountTable(List.of());
    }
  }
}
