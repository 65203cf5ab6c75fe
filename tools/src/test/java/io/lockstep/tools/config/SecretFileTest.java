package io.lockstep.tools.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.TestAuthority;
import io.lockstep.wire.netty.Credentials;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretFileTest {
  @TempDir private Path directory;

  @Test
  void secretIsMadeOnceForTheOwnerOnly() throws Exception {
    Path file = directory.resolve("secret");
    SecretFile.ensure(file);
    byte[] first = SecretFile.read(file).proofKey();
    SecretFile.ensure(file);
    assertThat(first).hasSize(32);
    assertThat(SecretFile.read(file).proofKey()).isEqualTo(first);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    try (var files = Files.list(directory)) {
      assertThat(files).containsExactly(file);
    }
  }

  @Test
  void secretThatOthersCanReadIsRefused() throws Exception {
    Path file = directory.resolve("secret");
    SecretFile.ensure(file);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    assertThatThrownBy(() -> SecretFile.read(file)).hasMessageContaining("chmod 600");
  }

  @Test
  void directoryIsNoSecretWhateverItsMode() {
    assertThatThrownBy(() -> SecretFile.read(directory)).hasMessageContaining("is a directory");
  }

  @Test
  void shortOrGarbledSecretIsRefused() throws Exception {
    Path file = directory.resolve("secret");
    SecretFile.ensure(file);
    Files.writeString(file, "abcd");
    assertThatThrownBy(() -> SecretFile.read(file)).hasMessageContaining("holds 2 bytes");
    Files.writeString(file, "no hex at all");
    assertThatThrownBy(() -> SecretFile.read(file)).hasMessageContaining("in hexadecimal");
    assertThatThrownBy(() -> SecretFile.read(directory.resolve("none")))
        .hasMessageContaining("no such secret file");
  }

  @Test
  void keyWithItsCertificateTakesThePlaceOfTheSecret() throws Exception {
    Path file = directory.resolve("secret");
    SecretFile.ensure(file);
    CertifiedKey key = new TestAuthority().key("alpha", Role.STORAGE);
    SecretFile.write(file, key);
    assertThat(SecretFile.read(file)).isEqualTo(new Credentials.Certificate(key, 0));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    Files.writeString(file, key.pem().substring(300));
    assertThatThrownBy(() -> SecretFile.read(file))
        .hasMessage(file + ": expected a private key and two certificates, in PEM");
  }

  @Test
  void secretMayHaveAByteOrderMarkAndLineBreaks() throws Exception {
    Path file = directory.resolve("secret");
    SecretFile.ensure(file);
    byte[] key = SecretFile.read(file).proofKey();
    Files.writeString(
        file, new StringBuilder("\ufeff" + Files.readString(file)).insert(61, "\r\n"));

    assertThat(SecretFile.read(file).proofKey()).isEqualTo(key);
  }

  @Test
  void hugeFileIsRefused() throws Exception {
    Path file = directory.resolve("secret");
    SecretFile.ensure(file);
    try (RandomAccessFile sparse = new RandomAccessFile(file.toFile(), "rw")) {
      sparse.setLength(3L << 30);
    }

    assertThatThrownBy(() -> SecretFile.read(file))
        .isInstanceOf(UserError.class)
        .hasMessageContaining("larger than 1 MiB");
  }
}
