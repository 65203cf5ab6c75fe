package io.lockstep.metadata.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.FeatureLevel;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MasterDirectoryTest {
  @TempDir Path root;

  private Path path() {
    return root.resolve("master");
  }

  private String identity() throws IOException {
    return Files.readString(path().resolve("identity"), StandardCharsets.US_ASCII);
  }

  private void writeIdentity(String text) throws IOException {
    Files.writeString(path().resolve("identity"), text, StandardCharsets.US_ASCII);
  }

  @Test
  void newDirectoryGetsTheClusterAskedForAndKeepsIt() throws IOException {
    try (MasterDirectory made = MasterDirectory.open(path(), 0xabcdL, MasterDirectory.FIRST)) {
      assertThat(made.isFresh()).isTrue();
      assertThat(made.cluster()).isEqualTo(0xabcdL);
    }
    try (MasterDirectory found = MasterDirectory.open(path(), 0, MasterDirectory.FIRST)) {
      assertThat(found.isFresh()).isFalse();
      assertThat(found.cluster()).isEqualTo(0xabcdL);
    }
  }

  @Test
  void newDirectoryMakesAClusterIfNoneIsNamed() throws IOException {
    try (MasterDirectory made = MasterDirectory.open(path(), 0, MasterDirectory.FIRST)) {
      assertThat(made.cluster()).isNotZero();
    }
  }

  @Test
  void otherClusterIsRefused() throws IOException {
    MasterDirectory.open(path(), 1, MasterDirectory.FIRST).close();
    assertThatThrownBy(() -> MasterDirectory.open(path(), 2, MasterDirectory.FIRST))
        .hasMessage(
            "data directory "
                + path()
                + " belongs to cluster 0000000000000001, not to 0000000000000002");
    // The refusal left no lock behind.
    MasterDirectory.open(path(), 1, MasterDirectory.FIRST).close();
  }

  @Test
  void directoryInUseIsRefused() throws IOException {
    try (MasterDirectory held = MasterDirectory.open(path(), 1, MasterDirectory.FIRST)) {
      assertThatThrownBy(() -> MasterDirectory.open(path(), 1, MasterDirectory.FIRST))
          .hasMessage("data directory " + held.path() + " is in use by another process");
    }
  }

  @Test
  void newerFormatIsRefused() throws IOException {
    MasterDirectory.open(path(), 1, MasterDirectory.FIRST).close();
    writeIdentity("lockstep-master 99\nsomething else\n");
    assertThatThrownBy(() -> MasterDirectory.open(path(), 1, MasterDirectory.FIRST))
        .hasMessageContaining("has format 99, newer than the " + FeatureLevel.HIGHEST);
  }

  @Test
  void damagedIdentityIsRefused() throws IOException {
    MasterDirectory.open(path(), 1, MasterDirectory.FIRST).close();
    writeIdentity(identity().replace("0001", "0002"));
    assertThatThrownBy(() -> MasterDirectory.open(path(), 0, MasterDirectory.FIRST))
        .hasMessageContaining("is damaged");
  }

  @Test
  void foreignDirectoryIsRefused() throws IOException {
    Files.createDirectories(path());
    Files.writeString(path().resolve("diary"), "dear");
    assertThatThrownBy(() -> MasterDirectory.open(path(), 0, MasterDirectory.FIRST))
        .hasMessageContaining("is not a master's data directory and not empty: it has 'diary'");
  }

  @Test
  void identityHasKindVersionClusterAndChecksum() throws IOException {
    MasterDirectory.open(path(), 0x0123456789abcdefL, MasterDirectory.FIRST).close();
    assertThat(identity())
        .isEqualTo("lockstep-master 1\ncluster 0123456789abcdef\nmaster m1\ncrc32c 79c39a9a\n");
  }

  @Test
  void directoryOfAnOlderVersionIsThatOfTheFirstMaster() throws IOException {
    Files.createDirectories(path());
    writeIdentity("lockstep-master 1\ncluster 0123456789abcdef\ncrc32c b34ea6d2\n");
    try (MasterDirectory found = MasterDirectory.open(path(), 0, "another")) {
      assertThat(found.master()).isEqualTo(MasterDirectory.FIRST);
    }
  }

  @Test
  void masterThatDiedBeforeItJoinedStillKnowsTheOthers() throws IOException {
    MasterDirectory.prepareToJoin(path(), List.of("host:1", "host:2"));
    MasterDirectory.open(path(), 7, "m2").close();
    assertThat(MasterDirectory.glance(path()).others()).containsExactly("host:1", "host:2");
  }

  private void makeMaster() throws IOException {
    try (MasterDirectory made = MasterDirectory.open(path(), 7, "m3")) {
      made.keepOthers(Map.of("m1", "host:1"));
      Files.createDirectory(made.raft());
      Files.writeString(path().resolve("port"), "20001");
    }
  }

  private void checkThatItBeginsAnew() throws IOException {
    MasterDirectory.Glance next = MasterDirectory.glance(path());
    assertThat(next).isEqualTo(new MasterDirectory.Glance(0, "m3", List.of("host:1"), true));
    assertThat(path().resolve("port")).exists();
    assertThat(path().resolve("damaged-1/raft")).exists();
    MasterDirectory.open(path(), 7, next.master()).close();
  }

  /** The others would take it for one more master, or call it where it was. */
  @Test
  void masterThatIsPutAsideKeepsItsNameAndPort() throws IOException {
    makeMaster();
    try (MasterDirectory made = MasterDirectory.open(path(), 0, "")) {
      made.putAside();
    }
    checkThatItBeginsAnew();
  }

  @Test
  void interruptedPutAsideIsFinished() throws IOException {
    makeMaster();
    assertThat(MasterDirectory.finishPutAside(path())).isNull();
    Files.createDirectory(path().resolve("damaged-1"));
    Files.move(path().resolve("identity"), path().resolve("damaged-1/identity"));
    assertThatThrownBy(() -> MasterDirectory.open(path(), 0, "m3"))
        .hasMessageContaining("it has 'raft' but no file 'identity'");
    assertThat(MasterDirectory.finishPutAside(path())).isEqualTo(path().resolve("damaged-1"));
    checkThatItBeginsAnew();
  }
}
