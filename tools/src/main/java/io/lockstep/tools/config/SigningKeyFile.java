package io.lockstep.tools.config;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.message.SigningKey;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;

/**
 * A server's copy of the key that signs its cluster's certificates (mode 0600). The automatic
 * metadata backups lack that key, and a restore takes it from here. The file has a line with kind
 * and version, and a {@link SigningKey} in base64. Immutable.
 */
public record SigningKeyFile(Path path) {
  public static final String NAME = "signing-key";

  private static final String HEADER = "LOCKSTEP SIGNING KEY 1\n";

  /** The one in the directory that has this machine's certificate. */
  public static SigningKeyFile beside(Path secretFile) {
    return new SigningKeyFile(secretFile.resolveSibling(NAME));
  }

  public void write(SigningKey key) throws IOException {
    String text = HEADER + Base64.getEncoder().encodeToString(key.toByteArray()) + "\n";
    SecretFile.write(path, text.getBytes(US_ASCII));
  }

  /** Fails unless the file has a key that fits its certificate. */
  public SigningKey read() throws UserError {
    String text;
    try {
      text = TextFile.read(path);
    } catch (IOException e) {
      throw UserError.failed("%s cannot be read: %s", path, IoReason.of(e));
    }
    if (!text.startsWith(HEADER)) {
      throw UserError.failed("%s is no signing key of this version of Lockstep", path);
    }
    try {
      SigningKey key =
          SigningKey.parseFrom(Base64.getMimeDecoder().decode(text.substring(HEADER.length())));
      Authority.of(key.getAuthority()).check();
      return key;
    } catch (IOException | Outcome | IllegalArgumentException _) {
      throw UserError.failed("%s is damaged", path);
    }
  }
}
