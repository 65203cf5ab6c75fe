package io.lockstep.tools.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import io.lockstep.wire.message.BackupRow;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BackupInputTest {
  private static final Map<String, String> PASSWORD = Map.of("RESTIC_PASSWORD", "x");

  @ParameterizedTest
  @ValueSource(
      strings = {
        "s3:https://id:hush@host/bucket",
        "rest:https://me:hush@host/",
        "s3:https://hush",
        ""
      })
  void badTargetIsRefusedAndNotRepeated(String text) {
    assertThatThrownBy(() -> Target.location(text))
        .isInstanceOf(UserError.class)
        .hasMessageNotContaining("hush");
  }

  @Test
  void passwordFileWinsAndKeysStayOutOfMessages() throws UserError {
    Target target =
        Target.of(
            "/a/../b/",
            Path.of("pw"),
            null,
            Map.of("RESTIC_PASSWORD_COMMAND", "x", "AWS_ACCESS_KEY_ID", "hush"));
    assertThat(target.location()).isEqualTo("/b");
    assertThat(target.environment())
        .doesNotContainKey("RESTIC_PASSWORD_COMMAND")
        .containsEntry("RESTIC_PASSWORD_FILE", Path.of("pw").toAbsolutePath().toString());
    assertThat(target.withoutKeys("no user hush")).isEqualTo("no user ***");
    assertThatThrownBy(() -> Target.of("/b", null, null, Map.of()))
        .hasMessageContaining("need a password");
  }

  @Test
  void keysOfAFileStayOutOfMessages(@TempDir Path directory) throws Exception {
    Path keys =
        Files.writeString(
            directory.resolve("keys"),
            "[default]\naws_access_key_id = hush\r\naws_secret_access_key=\"hush/+=\"\n");
    assertThat(Target.of("s3:host/bucket", null, keys, PASSWORD).withoutKeys("hush has hush/+="))
        .isEqualTo("*** has ***");
  }

  @Test
  void resticGetsTheKeysOfTheProfileOrDoesNotStart(@TempDir Path directory) throws Exception {
    Path keys =
        Files.writeString(
            directory.resolve("keys"),
            """
        [default]
        aws_access_key_id = half
        # aws_secret_access_key = old
        [work]
        aws_access_key_id = id
        aws_secret_access_key = "key"
        """);
    String location = "s3:http://127.0.0.1:1/bucket";
    // No restic is on this path.
    Target half =
        Target.of(
            location, null, keys, Map.of("RESTIC_PASSWORD", "x", "PATH", directory.toString()));
    Target whole =
        Target.of(location, null, keys, Map.of("RESTIC_PASSWORD", "x", "AWS_PROFILE", "work"));

    assertThatThrownBy(() -> new Restic(half, note -> {}))
        .hasMessageContaining("no profile [default]");
    assertThat(whole.environmentWithKeys())
        .containsEntry(S3Keys.ID, "id")
        .containsEntry(S3Keys.SECRET, "key");
  }

  @Test
  void restoreTakesTheNewestCompleteBackupOfTheOnlyOrigin() throws UserError {
    StoredBackup whole = new StoredBackup("aa", "v", "1", 1, true);
    StoredBackup half = new StoredBackup("bb", "v", "1", 2, false);
    List<StoredBackup> all = List.of(whole, half, new StoredBackup("cc", "v", "2", 3, true));
    assertThat(StoredBackup.choose(List.of(whole, half), "v", "")).isEqualTo(whole);
    assertThat(StoredBackup.choose(all, "v", "a")).isEqualTo(whole);
    assertThatThrownBy(() -> StoredBackup.choose(all, "v", "bb"))
        .hasMessageContaining("no complete backup");
    assertThatThrownBy(() -> StoredBackup.choose(all, "v", ""))
        .hasMessageContaining("several volumes");
  }

  @Test
  void pathsStayInsideTheVolume() {
    assertThat(PathRestore.outermost(List.of("/a/b", "a/", "../../c", "c")))
        .containsExactly(Path.of("a"), Path.of("c"));
    assertThat(PathRestore.outermost(List.of("a", "/"))).isEmpty();
  }

  @Test
  void jobIsDueOnceInEachInterval(@TempDir Path directory) throws Exception {
    Path file =
        Files.writeString(
            directory.resolve("job.yaml"), "volume: v\nto: /b\nevery: 1h\nkeep-daily: 7\n");
    BackupJob job = BackupJob.read(file, PASSWORD);
    BackupRow last = BackupRow.newBuilder().setSucceededMs(3_700_000).build();
    assertThat(job.keep()).isEqualTo(Map.of("keep-daily", 7));
    assertThat(job.isDue(last, 7_199_000)).isFalse();
    assertThat(job.isDue(last, 7_200_000)).isTrue();
    Files.writeString(file, "volume: v\nto: /b\nkeep-last: 0\n");
    assertThatThrownBy(() -> BackupJob.read(file, PASSWORD)).hasMessageContaining("keep-last");
  }
}
