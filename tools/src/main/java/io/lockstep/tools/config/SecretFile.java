package io.lockstep.tools.config;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Set;

/**
 * The file (mode 0600) by which a process belongs to its cluster. It holds either a secret, which
 * all processes on one machine share, or a private key with its certificate. Immutable.
 */
public final class SecretFile {
  private static final int SECRET_BYTES = 32;
  private static final Set<PosixFilePermission> OWNER_ONLY =
      PosixFilePermissions.fromString("rw-------");

  private SecretFile() {}

  /** Creates a random secret unless the file exists. */
  public static void ensure(Path file) throws IOException {
    byte[] secret = new byte[SECRET_BYTES];
    new SecureRandom().nextBytes(secret);
    Path fresh = fresh(file, HexFormat.of().formatHex(secret) + "\n");
    try {
      Files.createLink(file, fresh);
      DurableFiles.sync(file.toAbsolutePath().getParent());
    } catch (FileAlreadyExistsException _) {
      // Keep the existing secret: running processes use it.
    } finally {
      Files.delete(fresh);
    }
  }

  /** Writes a key with its certificate, in place of what the file had. */
  public static void write(Path file, CertifiedKey key) throws IOException {
    DurableFiles.move(fresh(file, key.pem()), file);
  }

  /** Writes any other secret, in place of what the file had. */
  public static void write(Path file, byte[] secret) throws IOException {
    Path fresh = fresh(file, "");
    Files.write(fresh, secret, StandardOpenOption.SYNC);
    DurableFiles.move(fresh, file);
  }

  private static Path fresh(Path file, String text) throws IOException {
    Path fresh =
        Files.createTempFile(
            file.toAbsolutePath().getParent(),
            "secret",
            ".new",
            PosixFilePermissions.asFileAttribute(OWNER_ONLY));
    return Files.writeString(fresh, text, StandardOpenOption.SYNC);
  }

  /** What the file holds, for a process that does not know the id of its cluster yet. */
  public static Credentials read(Path file) throws UserError {
    if (Files.isDirectory(file)) {
      throw UserError.failed(
          "%s: is a directory, expected a file of %d bytes in hexadecimal", file, SECRET_BYTES);
    }
    try {
      Set<PosixFilePermission> mode = Files.getPosixFilePermissions(file);
      if (!OWNER_ONLY.containsAll(mode)) {
        throw UserError.failed(
            "%s: mode is %s, others could read the secret; run chmod 600 %s",
            file, PosixFilePermissions.toString(mode), Shell.quote(file));
      }
      String text = TextFile.read(file);
      if (CertifiedKey.isPem(text)) {
        return new Credentials.Certificate(CertifiedKey.parse(text), 0);
      }
      byte[] secret = HexFormat.of().parseHex(text.replaceAll("(?U)\\s", ""));
      if (secret.length != SECRET_BYTES) {
        throw lost(
            file,
            "holds " + secret.length + " bytes, expected " + SECRET_BYTES + " in hexadecimal");
      }
      return new Credentials.Secret(secret, 0);
    } catch (Outcome e) {
      throw lost(file, e.getMessage());
    } catch (NoSuchFileException _) {
      throw lost(file, "no such secret file, expected " + SECRET_BYTES + " bytes in hexadecimal");
    } catch (IllegalArgumentException _) {
      throw lost(file, "expected " + SECRET_BYTES + " bytes in hexadecimal");
    } catch (IOException e) {
      throw lost(file, "cannot be read: " + IoReason.of(e));
    }
  }

  private static UserError lost(Path file, String found) {
    return UserError.failed(
        "%s: %s%s",
        file,
        found,
        Files.isRegularFile(file.resolveSibling("machine"))
            ? "; if this machine's certificate is lost, run lockstep cluster token on another one, then here: lockstep join TOKEN --dir NEW-DIR --machine NEW-NAME (see \"Replacing a machine\" in docs/machines.md)"
            : "");
  }
}
