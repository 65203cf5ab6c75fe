package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which commit the gate's static checks compare with. Without one, they cover all files. */
class CheckedCommitsTest {
  private static final String PASS = "remember_checked \"$(clean_head)\"";
  private static final String STORE_RELEASE =
      "touch tools/src/test/releases/$(git rev-parse --short HEAD).tar.xz";

  private SourcedScript tree;
  private String release;
  private String head;

  @BeforeEach
  void makeTwoReleases(@TempDir Path top) throws Exception {
    tree = new SourcedScript("checked.sh", top);
    Files.copy(SourcedScript.SOURCES.resolve("pom.xml"), top.resolve("pom.xml"));
    tree.run("git init -q; git config user.name test; git config user.email test@localhost");
    commit("mkdir -p tools/src/test/releases");
    release = commit(STORE_RELEASE);
    head = commit(STORE_RELEASE);
  }

  @Test
  void lastReleaseCountsUntilALaterCommitPasses() throws Exception {
    assertThat(lastChecked()).isEqualTo(release);
    assertThat(tree.run(PASS + "; git status --porcelain")).isEmpty();
    commit("touch New.java");
    assertThat(lastChecked()).isEqualTo(head);
  }

  @Test
  void commitThatTheTreeNamesCountsInEveryClone() throws Exception {
    commit("mkdir config; git rev-parse HEAD >config/checked-commit");
    assertThat(tree.run("git clone -q . copy; top+=/copy; last_checked")).isEqualTo(head);
  }

  @Test
  void rewrittenCommitGivesWayToItsAncestor() throws Exception {
    tree.run(PASS);
    commit("touch New.java");
    tree.run(PASS + "; git commit -q --amend -m rewritten");
    assertThat(lastChecked()).isEqualTo(head);
  }

  @ParameterizedTest
  @ValueSource(strings = {"echo >>pom.xml", "touch New.java"})
  void dirtyTreeIsNotRemembered(String change) throws Exception {
    tree.run(change + "; " + PASS);
    assertThat(lastChecked()).isEqualTo(release);
  }

  @ParameterizedTest
  @ValueSource(strings = {"echo >>pom.xml", "echo >>pom.xml; git commit -qam meanwhile"})
  void treeThatChangesDuringTheChecksIsNotRemembered(String change) throws Exception {
    tree.run("before=$(clean_head); " + change + "; remember_checked $before");
    assertThat(lastChecked()).isEqualTo(release);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "<errorprone.version>",
        "-Xep:DoNotMock",
        "<google-java-format.version>",
        "<style>"
      })
  @Tag("long")
  void changedSettingHasAllFilesCheckedOnce(String setting) throws Exception {
    String changed = commit("sed -i 's/" + setting + "/&1/' pom.xml");
    assertThat(lastChecked()).isEmpty();
    tree.run(PASS);
    assertThat(lastChecked()).isEqualTo(changed);
  }

  @Test
  void versionsOfProductAndLibrariesAreNoSettings() throws Exception {
    commit("sed -i '0,/<version>/s//&1/; s/<jackson.version>/&1/' pom.xml");
    assertThat(lastChecked()).isEqualTo(release);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "git clone -q --depth 1 \"file://$PWD\" copy",
        "git archive --prefix=copy/ HEAD | tar -x"
      })
  void withoutHistoryAllFilesAreChecked(String copy) throws Exception {
    assertThat(tree.run(copy + "; top+=/copy; clean_head >/dev/null; last_checked")).isEmpty();
  }

  private String lastChecked() throws Exception {
    return tree.run("last_checked");
  }

  private String commit(String change) throws Exception {
    return tree.run(change + "; git add -A; git commit -qm change; git rev-parse HEAD");
  }
}
