package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Types the commands of docs/moving-in.md. A local directory stands for the old filesystem. */
@Timeout(Await.TEST_SECONDS)
@Tag("soak")
@SharedCluster
@Needs({ROOT, FUSE})
class MovingInIT extends ClusterCase {
  private static final String OLD_TREE =
      """
      mkdir -p old/d old/.snapshots && cd old
      head -c 300000 /dev/urandom >d/data; echo one >edited; echo x >deleted; echo x >.snapshots/x
      touch -d '2020-01-01 00:00:00.1' edited
      ln d/data link; ln -s d/data symlink; mkfifo fifo; truncate -s 1G sparse; chown 1234:567 d/data
      setfattr -n user.colour -v red d/data; setfacl -m u:99:r d/data; setfacl -dm g:98:rx d
      """;

  private Path top;

  @Test
  void copyEqualsTheOldTreeAndTheCheckNamesADifference() throws Exception {
    top = Files.createDirectory(cluster.top().resolve("moving-in"));
    script(top, OLD_TREE);
    List<String> steps = steps();
    assertThat(steps).hasSize(3);
    String variables =
        steps.get(0).lines().filter(line -> line.startsWith("keep=")).findAny().get() + "\n";
    try {
      type(steps.get(0));
      // The same size, within the same second.
      script(
          top,
          "cd old; echo two >edited; touch -d '2020-01-01 00:00:00.2' edited; rm deleted; echo x >d/late");
      type(variables + steps.get(1));
      assertThat(type(variables + steps.get(2)))
          .contains("EQUAL")
          .doesNotContainPattern("(?m)^[<>ch.*]\\S{7,10} ");
      script(
          top,
          """
          diff -r --no-dereference -x .snapshots -x fifo -x sparse old new; test -p new/fifo
          test new/link -ef new/d/data; test "$(stat -c %u:%g new/link)" = 1234:567
          test "$(stat -c %s new/sparse)" = 1073741824; test "$(stat -c %b new/sparse)" -lt 1000
          getfattr -n user.colour new/d/data; getfacl new/d/data | grep user:99; getfacl new/d | grep default:group:98
          test ! -e new/.snapshots/x
          echo bad >new/edited; touch -r old/edited new/edited
          """);
      assertThat(type(variables + steps.get(2))).containsPattern("(?m)^>fc\\S+ edited$");
    } finally {
      run("lockstep umount /mnt/new");
      deleteVolume("data");
    }
  }

  /** The commands of each numbered step. */
  private static List<String> steps() throws Exception {
    List<String> steps = new ArrayList<>();
    for (String line :
        Files.readAllLines(TestCluster.launcher().resolveSibling("docs/moving-in.md"))) {
      if (line.matches("\\d\\. .*")) {
        steps.add("");
      } else if (line.startsWith("    ")) {
        steps.add(steps.remove(steps.size() - 1) + line.strip() + "\n");
      }
    }
    return steps;
  }

  private String type(String lines) throws Exception {
    Said said = run(lines);
    assertThat(said.exitCode()).as(lines + said.out() + said.err()).isZero();
    return said.out();
  }

  private Said run(String lines) throws Exception {
    return TestCluster.runProgram(
        Map.of(
            "HOME", top.toString(),
            "PATH", new Operator(top).environment().get("PATH"),
            "LOCKSTEP_MASTER", cluster.directory().masterAddress(),
            "LOCKSTEP_SECRET_FILE", cluster.directory().secretFile().toString()),
        List.of("bash", "-euc", lines.replace("/mnt/", top + "/").replace(" && ", "\n")));
  }
}
