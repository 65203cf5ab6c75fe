package io.lockstep.fs.fuse;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * How and where to mount. Immutable.
 *
 * @param mountPoint absolute path, as the mount table will show it
 * @param source the name of the device in the mount table
 * @param readOnly the kernel refuses writes too
 * @param allowOther users other than the one who mounts may use it
 * @param nonEmpty mount on a directory that has files, and hide them, instead of refusing
 * @param threads that serve requests from the start
 * @param threadsIdleMax how many threads may be idle; one more ends
 * @param threadsMax how many threads there may be. An operation that waits keeps its thread, for
 *     example while a stopped mount holds the lease. When all threads wait, further operations wait
 *     behind them (P12)
 * @param readyNs how long the kernel may take to send its first request
 * @param keepSeconds how long the kernel may keep names and attributes; 0 = not at all, so that
 *     changes by other mounts are seen at once
 * @param kernelOptions more options for mount(2), such as {@code noexec}
 */
public record MountOptions(
    Path mountPoint,
    String source,
    boolean readOnly,
    boolean allowOther,
    boolean nonEmpty,
    int threads,
    int threadsIdleMax,
    int threadsMax,
    long readyNs,
    double keepSeconds,
    List<String> kernelOptions) {
  private static final int THREADS = 8;
  private static final int THREADS_IDLE_MAX = 24;
  private static final int THREADS_MAX = 512;
  private static final long READY_NS = TimeUnit.SECONDS.toNanos(60);

  public MountOptions {
    kernelOptions = List.copyOf(kernelOptions);
  }

  /** The default options. Other users may use the mount if this user may allow that. */
  public static MountOptions at(Path mountPoint) {
    return new MountOptions(
        MountPath.of(mountPoint),
        "lockstep",
        false,
        FuseSystem.mayAllowOther(),
        false,
        THREADS,
        THREADS_IDLE_MAX,
        THREADS_MAX,
        READY_NS,
        0,
        List.of());
  }

  /** Shows this as the device in the mount table. */
  public MountOptions withSource(String name) {
    return with(name, readOnly, allowOther, nonEmpty, keepSeconds, kernelOptions);
  }

  public MountOptions withReadOnly(boolean value) {
    return with(source, value, allowOther, nonEmpty, keepSeconds, kernelOptions);
  }

  public MountOptions withAllowOther(boolean value) {
    return with(source, readOnly, value, nonEmpty, keepSeconds, kernelOptions);
  }

  public MountOptions withNonEmpty(boolean value) {
    return with(source, readOnly, allowOther, value, keepSeconds, kernelOptions);
  }

  public MountOptions withKeepSeconds(double value) {
    return with(source, readOnly, allowOther, nonEmpty, value, kernelOptions);
  }

  public MountOptions withKernelOptions(List<String> more) {
    return with(source, readOnly, allowOther, nonEmpty, keepSeconds, more);
  }

  private MountOptions with(
      String from, boolean ro, boolean others, boolean hide, double keep, List<String> kernel) {
    return new MountOptions(
        mountPoint,
        from,
        ro,
        others,
        hide,
        threads,
        threadsIdleMax,
        threadsMax,
        readyNs,
        keep,
        kernel);
  }

  /** Whether reads move access times: unless {@code noatime} is the last option about them. */
  public boolean relatime() {
    return kernelOptions.lastIndexOf("atime") >= kernelOptions.lastIndexOf("noatime");
  }
}
