package io.lockstep.tools.backup;

import java.io.IOException;
import java.nio.file.Path;
import jnr.ffi.LibraryLoader;

/** The list that new files inherit from a directory. Java has no call for it. Immutable. */
final class DefaultAcl {
  private static final int ENODATA = 61;
  private static final int EOPNOTSUPP = 95;

  /** Binds the C library. */
  public interface Calls {
    int removexattr(String path, String name);
  }

  private DefaultAcl() {}

  /** Returns false if the filesystem has no ACLs. */
  static boolean remove(Path directory) throws IOException {
    Calls calls = LibraryLoader.create(Calls.class).failImmediately().load("c");
    if (calls.removexattr(directory.toString(), "system.posix_acl_default") == 0) {
      return true;
    }
    int errno = jnr.ffi.Runtime.getRuntime(calls).getLastError();
    if (errno != ENODATA && errno != EOPNOTSUPP) {
      throw new IOException("cannot remove the default ACL of " + directory + ": errno " + errno);
    }
    return errno == ENODATA;
  }
}
