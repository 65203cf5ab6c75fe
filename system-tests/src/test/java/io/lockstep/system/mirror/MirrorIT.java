package io.lockstep.system.mirror;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Types the drill of docs/mirror.md, in a network of its own. */
@Tag("long")
@Needs({ROOT, FUSE})
class MirrorIT {
  @Test
  void drillOfTheManualSurvivesDisaster() throws Exception {
    assertThat(typeUntil(line -> line.endsWith("# the way back")))
        .contains("Read-only file system", "echo new >");
  }

  @Test
  @Tag("soak")
  void drillOfTheManualSurvivesDisasterAndHandsBack() throws Exception {
    assertThat(typeUntil(_ -> false))
        .contains("Read-only file system", "\nnew\nlate\n", "has all changes of its source");
  }

  /** Returns the lines that were typed, and what they have printed. */
  private static String typeUntil(Predicate<String> end) throws Exception {
    Path top = TestCluster.launcher().getParent();
    List<String> drill =
        Files.readAllLines(top.resolve("docs/mirror.md")).stream()
            .dropWhile(line -> !line.equals("## A drill"))
            .skip(1)
            .takeWhile(line -> !line.startsWith("#"))
            .filter(line -> line.startsWith("    "))
            .map(String::strip)
            .takeWhile(end.negate())
            .toList();
    StringBuilder script = new StringBuilder("set -o pipefail; cd " + Shell.quote(top) + "\n");
    for (String line : drill) {
      script.append(
          "echo \"$SECONDS s \"" + Shell.quote("$ " + line) + "\n{ " + line + "\n} 2>&1 || exit\n");
      if (line.contains("ls ~/drill/at-b/latest/")) {
        script.append(
            """
            diff -r --no-dereference ~/drill/at-a ~/drill/at-b/latest/ || exit
            ! touch ~/drill/at-b/latest/new ~/drill/at-b/new 2>&1 || exit
            ! b snapshot create photos mine 2>&1 || exit
            """);
      } else if (line.contains("echo new >")) {
        script.append("diff -r /usr/share/common-licenses ~/drill/at-b/common-licenses || exit\n");
      } else if (line.contains("cat ~/drill/at-a/note")) {
        script.append(
            """
            diff -r /usr/share/common-licenses ~/drill/at-a/common-licenses || exit
            test ! -e ~/drill/at-a/unsent || exit
            """);
      }
    }

    try (Machines machines = new Machines("mirror", 1)) {
      Said said = machines.operator(1).tries(script.toString());

      System.out.print(said.out() + said.err());
      assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
      return said.out();
    }
  }
}
