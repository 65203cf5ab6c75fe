package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.metadata.backup.Restore.Signing;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.SigningKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which key a restored master signs with. */
class KeySearchTest {
  private static final long CLUSTER = 7;
  private static final List<String> SERVERS = List.of("ash", "oak");
  private static final KeySearch.Wishes NONE = new KeySearch.Wishes(Optional.empty(), false);
  private static final KeySearch.Wishes NEW = new KeySearch.Wishes(Optional.empty(), true);
  private static final AuthorityRecord EARLIER = madeDaysAgo(30);
  private static final AuthorityRecord KEY = madeDaysAgo(20);
  private static final AuthorityRecord LATER = madeDaysAgo(10);
  private static final AuthorityRecord KEYLESS = KEY.toBuilder().clearKey().build();

  @TempDir private Path top;

  private static AuthorityRecord madeDaysAgo(int days) {
    return Authority.create(Instant.now().minus(Duration.ofDays(days))).record();
  }

  private Path keep(String name, long cluster, AuthorityRecord authority) throws IOException {
    SigningKeyFile file = new SigningKeyFile(top.resolve(name));
    file.write(SigningKey.newBuilder().setCluster(cluster).setAuthority(authority).build());
    return file.path();
  }

  private KeySearch search(KeySearch.Wishes wishes, String self) {
    return new KeySearch(wishes, CLUSTER, new ClusterDirectory(top), self);
  }

  private void refused(String... words) {
    assertThatThrownBy(() -> search(NONE, "ash").choose(KEYLESS, SERVERS))
        .hasMessageContaining("nothing was restored")
        .hasMessageContainingAll(words);
  }

  @Test
  void theMachinesKeyIsTakenEvenIfANewOneIsAllowed() throws IOException {
    keep(SigningKeyFile.NAME, CLUSTER, KEY);
    assertThat(search(NONE, "ash").choose(KEYLESS, SERVERS)).isEqualTo(new Signing(KEY, false));
    assertThat(search(NEW, "ash").choose(KEYLESS, SERVERS)).isEqualTo(new Signing(KEY, false));
  }

  @Test
  void backupThatWasMadeByHandNeedsNoOtherKey() throws IOException {
    keep(SigningKeyFile.NAME, CLUSTER + 1, LATER);
    assertThat(search(NONE, "").choose(KEY, SERVERS)).isEqualTo(new Signing(KEY, false));
  }

  @Test
  void olderBackupDoesNotBringAReplacedAuthorityBack() throws IOException {
    keep(SigningKeyFile.NAME, CLUSTER, LATER);
    assertThat(search(NONE, "ash").choose(KEY, SERVERS)).isEqualTo(new Signing(LATER, false));
  }

  @Test
  void keyThatDoesNotFitIsNotTaken() throws IOException {
    keep(SigningKeyFile.NAME, CLUSTER + 1, KEY);
    refused("is the key of cluster 0000000000000008");
    keep(SigningKeyFile.NAME, CLUSTER, EARLIER);
    refused("has replaced");
    Path file = keep(SigningKeyFile.NAME, CLUSTER, KEY.toBuilder().setKey(LATER.getKey()).build());
    refused("is damaged");
    Files.writeString(file, "");
    refused("is no signing key");
  }

  @Test
  void namedFileIsTakenOrFailsTheRestore() throws IOException {
    KeySearch named = search(new KeySearch.Wishes(Optional.of(top.resolve("copy")), true), "ash");
    assertThatThrownBy(() -> named.choose(KEYLESS, SERVERS)).hasMessageContaining("cannot be read");
    keep("copy", CLUSTER, KEY);
    assertThat(named.choose(KEYLESS, SERVERS)).isEqualTo(new Signing(KEY, false));
  }

  @Test
  void newAuthorityNeedsTheOperatorsWordIfAnotherServerMayHaveTheKey() throws IOException {
    refused("the backup lists oak;", "--signing-key FILE", "add --new-authority");
    assertThat(search(NEW, "ash").choose(KEYLESS, SERVERS).isNew()).isTrue();
    assertThat(search(NONE, "ash").choose(KEYLESS, List.of("ash")).isNew()).isTrue();
  }

  @Test
  void noAuthorityIsMadeWhereNoMachineCouldUseIt() {
    assertThatThrownBy(() -> search(NEW, "").choose(KEYLESS, SERVERS))
        .hasMessageContaining("cluster init --restore");
  }
}
