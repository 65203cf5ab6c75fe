package io.lockstep.tools.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how restic is run, with a script in its place. {@code BackupIT} has the real one. */
class ResticTest {
  private static final String LOCK = "a".repeat(64);

  @TempDir private Path top;

  /** A restic that runs this text for each command that takes a lock. */
  private Restic restic(String text, long stallNs) throws Exception {
    Files.createDirectories(top.resolve("locks"));
    Path script =
        Files.writeString(
            top.resolve("restic"),
            """
            #!/bin/sh
            cd "$RESTIC_REPOSITORY"
            lock() { echo '{"time":"'$(date +%FT%T.%NZ)'","hostname":"'$(uname -n)'","uid":'$(id -u)',"pid":'$1'}' >locks/$LOCK; }
            case $1 in
              version) exec echo restic 0.14.0 ;;
              list) exec ls locks ;;
              cat) exec cat locks/$3 ;;
              unlock) exec rm locks/$LOCK ;;
            esac
            """
                + text);
    assertThat(script.toFile().setExecutable(true)).isTrue();
    Map<String, String> variables =
        Map.of("RESTIC_PASSWORD", "x", "LOCK", LOCK, "PATH", top + ":/usr/bin:/bin");
    return new Restic(
        Target.of(top.toString(), null, null, variables),
        note -> {},
        top.resolve("state"),
        stallNs);
  }

  private static Restic.Call check() {
    return Restic.Call.of(List.of("check"), line -> {});
  }

  @Test
  @Tag("long")
  void resticWithoutProgressIsKilledAndItsLockRemoved() throws Exception {
    Restic.Ended ended =
        restic("lock $$; sleep 600", TimeUnit.SECONDS.toNanos(2)).runInTurn(check());

    assertThat(ended.errors()).contains("no progress");
    assertThat(ended.showsDamage()).isFalse();
    assertThat(top.resolve("locks")).isEmptyDirectory();
  }

  @Test
  @Tag("long")
  void lockOfAStrangerIsAwaited() throws Exception {
    String once =
        "mkdir tried || exit 0; lock 99999999; echo repository is already locked >&2; exit 1";

    restic(once, Long.MAX_VALUE).run(check());

    assertThat(top.resolve("locks").resolve(LOCK)).exists();
  }

  private boolean showsDamage(String lines) throws Exception {
    String text =
        "{ seq 9; echo '" + lines + "'; echo Fatal: repository contains errors; } >&2; exit 1";
    return restic(text, Long.MAX_VALUE).runInTurn(check()).showsDamage();
  }

  @Test
  void networkThatIsAwayIsNoDamage() throws Exception {
    assertThat(showsDamage("dial tcp: connection refused")).isFalse();
    assertThat(showsDamage("dial tcp: connection refused\nciphertext verification failed"))
        .isTrue();
    assertThat(showsDamage("blob 1f not found in index")).isTrue();
  }
}
