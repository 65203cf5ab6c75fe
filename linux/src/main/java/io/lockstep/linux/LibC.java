package io.lockstep.linux;

import com.kenai.jffi.Library;
import java.lang.reflect.Method;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import jnr.ffi.LibraryLoader;

/**
 * Binds the C library. jnr-ffi generates code for a whole interface, so there is one for each
 * subject, which is bound at its first use. In all of them, an address is a {@code long}, and a
 * name of bytes ends with 0.
 *
 * <p>The functions are those of glibc 2.28. Newer calls are made by their number, with {@link
 * FileCalls#syscall}. If one function is missing, no function of its interface can be used, and the
 * process stops. Immutable.
 */
public final class LibC {
  private LibC() {}

  /** Whether the kernel knows the path. It does not know those of the simulator. */
  public static boolean reaches(Path path) {
    return path.getFileSystem().equals(FileSystems.getDefault());
  }

  static <T> T bind(Class<T> calls) {
    T bound;
    try {
      bound = LibraryLoader.create(calls).searchDefault().failImmediately().load();
    } catch (LinkageError e) {
      UnsatisfiedLinkError failure =
          new UnsatisfiedLinkError(
              "the C library cannot be loaded: "
                  + String.valueOf(e.getMessage()).lines().findFirst().orElse("")
                  + "; check that Lockstep and /tmp are not on a filesystem with noexec");
      failure.initCause(e);
      throw failure;
    }
    // jnr-ffi would report a missing function only at its first call, which may be days later.
    for (Method function : calls.getMethods()) {
      if (Library.getDefault().getSymbolAddress(function.getName()) == 0) {
        throw new UnsatisfiedLinkError(
            "the C library lacks " + function.getName() + "; use glibc 2.28 or newer");
      }
    }
    return bound;
  }
}
