package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Reads what {@code doctor} prints, and types the commands in it into a shell. Immutable.
 *
 * @param home that of the user, whose only quickstart is the cluster
 * @param machine the words before a command that runs on the machine of the user
 */
public record Operator(Path home, List<String> machine) {
  private static final Pattern FINDING = Pattern.compile("(.*)\n  why:  (.*)\n  next: (.*)\n");

  public Operator(Path home) {
    this(home, List.of());
  }

  public Map<String, String> environment() {
    return Map.of(
        "HOME",
        home.toString(),
        "PATH",
        TestCluster.launcher().getParent() + ":" + System.getenv("PATH"));
  }

  public Said tries(String line) throws Exception {
    return TestCluster.runProgram(
        environment(), Stream.concat(machine.stream(), Stream.of("bash", "-c", line)).toList());
  }

  /** Returns the output of a command that has to succeed. */
  public Said types(String line) throws Exception {
    Said said = tries(line);
    assertThat(said.exitCode()).as("%s: %s%s", line, said.out(), said.err()).isZero();
    return said;
  }

  /** Waits for a finding with these words in its three lines, and returns its next step. */
  public String finds(String what, String why, String next) {
    List<String> steps = new ArrayList<>();
    Await.untilAsserted(
        "doctor finds " + what,
        () -> {
          Said said = tries("lockstep doctor");
          for (Matcher found = FINDING.matcher(said.out()); found.find(); ) {
            if (found.group(1).contains(what)
                && found.group(2).contains(why)
                && found.group(3).contains(next)) {
              steps.add(found.group(3));
            }
          }
          assertThat(steps)
              .as("%s, %s, %s in:%n%s%s", what, why, next, said.out(), said.err())
              .isNotEmpty();
          assertThat(said.exitCode()).isEqualTo(1);
          System.out.print("$ lockstep doctor\n" + said.out());
        });
    return steps.get(0);
  }

  /** The command in a next step. It ends a clause, and begins it or follows a colon. */
  public static String command(String next, String words) {
    return Stream.of(next.split("[;:] "))
        .filter(part -> part.contains(words))
        .findFirst()
        .orElseThrow();
  }

  /** Finds a fault, types the advised command that has {@code words}, and sees all well again. */
  public void cures(String what, String why, String words) throws Exception {
    types(command(finds(what, why, words), words));
    findsNothing();
  }

  /** The masters, all of which have to answer. */
  public JsonNode masters() throws Exception {
    return types("lockstep master list --output json").json();
  }

  public String leader() throws Exception {
    return masters()
        .valueStream()
        .filter(row -> row.path("role").asString().equals("leads"))
        .findFirst()
        .orElseThrow()
        .path("master")
        .asString();
  }

  public void findsNothing() {
    Await.untilAsserted(
        "doctor finds nothing",
        () -> {
          Said said = tries("lockstep doctor");
          assertThat(said.out()).as(said.err()).isEqualTo("nothing is wrong\n");
        });
  }

  /** The exit code of a line that {@link #briefly} has ended. */
  public static final int TIMED_OUT = 124;

  /** Ends a line that waits for the cluster, as an impatient user would. */
  public static String briefly(String line) {
    return "timeout 20 bash -c " + Shell.quote(line);
  }
}
