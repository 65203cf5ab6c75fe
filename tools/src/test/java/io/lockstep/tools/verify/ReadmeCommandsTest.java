package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How the soak types the commands in the README's table of bugs. */
class ReadmeCommandsTest {
  @TempDir Path top;

  @Test
  void partsOfTheSoakTypeEachCommandOnce() throws Exception {
    String typed =
        new SourcedScript("soak.sh", top)
            .run(
                """
                top=$0/../..; read_parts
                from_readme() { readme_commands "$1"; }
                for part in "${part_names[@]}"; do [[ $part != readme-* ]] || run_part "$part"; done
                """);
    assertThat(typed.lines())
        .hasSize(5)
        .doesNotHaveDuplicates()
        .allMatch(command -> Files.isExecutable(SourcedScript.SOURCES.resolve(command)));
  }

  @Test
  void failedCommandFailsThePartAfterTheOthersHaveRun() throws Exception {
    Files.writeString(
        top.resolve("README.md"),
        """
        | bug | command |
        | --- | --- |
        | A `word` in code. | `exit 3` |
        | Another. | `touch typed` |

        | other table | `touch foreign` |
        """);
    SourcedScript soak = new SourcedScript("soak.sh", top);

    assertThat(soak.run("from_readme '1,$' || echo refused")).contains("failed: exit 3", "refused");
    assertThat(top.resolve("typed")).exists();
    assertThat(top.resolve("foreign")).doesNotExist();
    assertThat(soak.run("from_readme 2,2 && echo passed")).endsWith("passed");
    assertThat(soak.run("from_readme '3,$' || echo refused")).contains("no command", "refused");
  }
}
