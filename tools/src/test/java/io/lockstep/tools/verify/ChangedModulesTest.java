package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which modules {@code verify --changed} tests. */
class ChangedModulesTest {
  /** The module tools uses fs, and both fs and storage use core. */
  private static final String TREE =
      """
      module() {
        mkdir -p $1/src/test/java/$1; echo $1 >$1/src/test/java/$1/SomeTest.java
        printf '<artifactId>lockstep-%s</artifactId>\\n' "$@" >$1/pom.xml
        echo "<module>$1</module>" >>pom.xml
      }
      module core; module fs core; module storage core; module tools fs
      git init -q; git config user.name test; git config user.email test@localhost
      git add -A; git commit -qm first
      """;

  private SourcedScript tree;

  @BeforeEach
  void makeTree(@TempDir Path top) throws Exception {
    tree = new SourcedScript("changed.sh", top);
    run(TREE);
  }

  @ParameterizedTest
  @CsvSource({
    "true, ''",
    "touch core/New.java, core fs storage tools",
    "echo >>fs/pom.xml, fs tools",
    "touch storage/New.java; git add -A; git commit -qm second, storage",
    "git mv storage/src/test/java/storage tools/, storage tools",
    "touch README.md, tools",
    "echo >>pom.xml, core fs storage tools"
  })
  @Tag("long")
  void changedModulesAndTheirUsersAreTested(String change, String modules) throws Exception {
    run("remember_tested $(clean_head); " + change);
    assertThat(run("changed_modules $(last_tested) | xargs")).isEqualTo(modules);
  }

  @Test
  void allAreTestedUntilACleanTreeHasPassed() throws Exception {
    run("touch fs/New.java; remember_tested \"$(clean_head)\"");
    assertThat(run("changed_modules $(last_tested) | xargs")).isEqualTo("core fs storage tools");
  }

  @Test
  void testsOfOtherModulesAreLeftOut() throws Exception {
    assertThat(run("tests_outside fs tools | xargs"))
        .isEqualTo("core/SomeTest.java storage/SomeTest.java");
  }

  private String run(String commands) throws Exception {
    return tree.run("source \"$0/checked.sh\"; " + commands);
  }
}
