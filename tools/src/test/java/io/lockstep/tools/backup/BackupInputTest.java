package io.lockstep.tools.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import io.lockstep.wire.message.BackupRow;
import java.net.URI;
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
    assertThat(target.withoutKeys("no user hush", target.keys())).isEqualTo("no user ***");
    assertThatThrownBy(() -> Target.of("/b", null, null, Map.of()))
        .hasMessageContaining("need a password");
  }

  @Test
  void keysOfAFileStayOutOfMessages(@TempDir Path directory) throws Exception {
    Path keys =
        Files.writeString(
            directory.resolve("keys"),
            "[default]\naws_access_key_id = hush\r\naws_secret_access_key=\"hush/+=\"\n");
    Target target = Target.of("s3:host/bucket", null, keys, PASSWORD);
    assertThat(target.withoutKeys("hush has hush/+=", target.keys())).isEqualTo("*** has ***");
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
            aws_secret_access_key = "the key" # since May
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
    assertThat(whole.environmentWith(whole.keys()))
        .containsEntry(S3Keys.ID, "id")
        .containsEntry(S3Keys.SECRET, "the key");
  }

  private static Target withProcess(Path directory, String output) throws Exception {
    Path said = Files.writeString(directory.resolve("said"), output.replace('\'', '"'));
    Path keys =
        Files.writeString(directory.resolve("keys"), "[default]\ncredential_process = cat " + said);
    return Target.of("s3:http://127.0.0.1:1/bucket", null, keys, PASSWORD);
  }

  @Test
  void credentialProcessMustPrintKeysAndResticRenewsThem(@TempDir Path directory) throws Exception {
    String keys = "{'AccessKeyId': 'id',\n'SecretAccessKey': 'hush'";
    Target lasting = withProcess(directory, keys + "}");
    assertThat(lasting.environmentWith(lasting.keys())).containsEntry(S3Keys.SECRET, "hush");
    Target expiring = withProcess(directory, keys + ", 'Expiration': '2030-01-01T00:00:00Z'}");
    assertThat(expiring.environmentWith(expiring.keys())).doesNotContainKey(S3Keys.SECRET);
    assertThat(expiring.withoutKeys("hush", expiring.keys())).isEqualTo("***");
    assertThatThrownBy(withProcess(directory, "hush")::keys)
        .hasMessageContaining("no keys")
        .hasMessageNotContaining("hush");
  }

  @Test
  void proxyIsThatOfTheEnvironment() throws Exception {
    HttpRoute route =
        new HttpRoute(Map.of("https_proxy", "127.0.0.1:1", "NO_PROXY", "a, .near.invalid"));
    assertThat(route.proxyFor(URI.create("https://unnear.invalid").toURL()))
        .isEqualTo("127.0.0.1:1");
    for (String url :
        List.of("https://s3.near.invalid:9", "http://far.invalid", "https://localhost")) {
      assertThat(route.proxyFor(URI.create(url).toURL())).as(url).isEmpty();
    }
  }

  @Test
  void restoreTakesTheNewestCompleteBackupOfTheOnlyOrigin() throws UserError {
    StoredBackup whole = new StoredBackup("aa", "v", "1", 1, true, false);
    StoredBackup half = new StoredBackup("bb", "v", "1", 2, false, false);
    List<StoredBackup> all = List.of(whole, half, new StoredBackup("cc", "v", "2", 3, true, false));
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
