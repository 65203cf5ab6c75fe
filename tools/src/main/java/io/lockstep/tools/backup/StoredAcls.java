package io.lockstep.tools.backup;

import static io.lockstep.linux.TreeCalls.TREES;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import io.lockstep.linux.FailedCall;
import io.lockstep.linux.NativeText;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Path;
import java.util.Optional;
import ru.serce.jnrfuse.ErrorCodes;

/** The ACLs of files and directories. Java has no calls for them. Immutable. */
final class StoredAcls {
  private static final int ACL_BYTES_MAX = 1024;

  /** Removes the list that new files inherit. Returns false if the filesystem has no ACLs. */
  boolean removeDefault(Path directory) throws IOException {
    return TREES.removexattr(directory.toString(), NativeText.of("system.posix_acl_default")) == 0
        || isOnlyAbsent("remove the default ACL of " + directory);
  }

  /** No bytes if the file has no list; empty if its filesystem does not tell. */
  Optional<ByteString> access(Path file) throws IOException {
    byte[] value = new byte[ACL_BYTES_MAX];
    long size = TREES.lgetxattr(bytes(file), "system.posix_acl_access", value, value.length);
    return size >= 0 || isOnlyAbsent("read the ACL of " + file)
        ? Optional.of(ByteString.copyFrom(value, 0, (int) Math.max(0, size)))
        : Optional.empty();
  }

  /** After a failed call: true if the list is absent, false if lists are not supported. */
  private boolean isOnlyAbsent(String attempt) throws IOException {
    FailedCall failure = FailedCall.last("cannot " + attempt);
    failure.expect(ErrorCodes.ENODATA(), ErrorCodes.EOPNOTSUPP());
    return failure.errno() == ErrorCodes.ENODATA();
  }

  /** Only its URI keeps the bytes of a name that is not UTF-8. */
  private static byte[] bytes(Path path) {
    String escaped = path.toUri().getRawPath().replace("+", "%2B");
    return (URLDecoder.decode(escaped, ISO_8859_1) + '\0').getBytes(ISO_8859_1);
  }
}
