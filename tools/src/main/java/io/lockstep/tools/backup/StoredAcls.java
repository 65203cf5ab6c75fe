package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Path;
import java.util.Optional;
import jnr.ffi.LibraryLoader;
import ru.serce.jnrfuse.ErrorCodes;

/** The ACLs of files and directories. Java has no calls for them. Immutable. */
final class StoredAcls {
  private static final int ACL_BYTES_MAX = 1024;

  /** Binds the C library. */
  public interface Calls {
    int removexattr(String path, String name);

    long lgetxattr(byte[] path, String name, byte[] value, long size);
  }

  private final Calls calls = LibraryLoader.create(Calls.class).failImmediately().load("c");

  /** Removes the list that new files inherit. Returns false if the filesystem has no ACLs. */
  boolean removeDefault(Path directory) throws IOException {
    return calls.removexattr(directory.toString(), "system.posix_acl_default") == 0
        || isOnlyAbsent("remove the default ACL of " + directory);
  }

  /** No bytes if the file has no list; empty if its filesystem does not tell. */
  Optional<ByteString> access(Path file) throws IOException {
    byte[] value = new byte[ACL_BYTES_MAX];
    long size = calls.lgetxattr(bytes(file), "system.posix_acl_access", value, value.length);
    return size >= 0 || isOnlyAbsent("read the ACL of " + file)
        ? Optional.of(ByteString.copyFrom(value, 0, (int) Math.max(0, size)))
        : Optional.empty();
  }

  /** After a failed call: true if the list is absent, false if lists are not supported. */
  private boolean isOnlyAbsent(String attempt) throws IOException {
    int errno = jnr.ffi.Runtime.getRuntime(calls).getLastError();
    if (errno != ErrorCodes.ENODATA() && errno != ErrorCodes.EOPNOTSUPP()) {
      throw new IOException("cannot " + attempt + ": errno " + errno);
    }
    return errno == ErrorCodes.ENODATA();
  }

  /** Only its URI keeps the bytes of a name that is not UTF-8. */
  private static byte[] bytes(Path path) {
    String escaped = path.toUri().getRawPath().replace("+", "%2B");
    return (URLDecoder.decode(escaped, ISO_8859_1) + '\0').getBytes(ISO_8859_1);
  }
}
