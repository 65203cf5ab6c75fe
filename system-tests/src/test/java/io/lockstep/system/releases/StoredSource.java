package io.lockstep.system.releases;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Shell;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The source of a stored cluster's mirror: one machine with certificates, and two clients. The
 * client {@code desk} may write its own volume and read {@code photos}. The other one is revoked.
 * All commands are processes, because they need the cluster's clock. Confined to its test.
 */
final class StoredSource implements AutoCloseable {
  private final Path stored;
  private final TestCluster source;
  private final TestCluster desk;
  private final Map<String, String> variables;

  /**
   * @param stored the unpacked cluster
   */
  StoredSource(Path stored, Map<String, String> clock) throws IOException {
    this.stored = stored;
    source = moveOut("source");
    desk = moveOut("desk");
    for (String point : List.of("photos", "desk", "refused")) {
      desk.directory().records().mounting(Files.createDirectory(stored.resolve(point)));
    }
    variables = new HashMap<>(clock);
    variables.put("HOME", Files.createDirectory(stored.resolve("home")).toString());
    variables.put("SOURCE", "--dir=" + source.top());
    variables.put("DESK", "--dir=" + desk.top());
  }

  /** Gives a machine a directory in which {@code verify} finds its processes. */
  private TestCluster moveOut(String machine) throws IOException {
    Path top = TestCluster.runDirectory(machine);
    Files.delete(top);
    Files.move(stored.resolve("machines").resolve(machine), top);
    return TestCluster.empty(top, TestCluster.launcher(), Map.of());
  }

  void restoreItsMaster() throws Exception {
    Path data = source.directory().data(TestCluster.MASTER);
    TestCluster.removeTree(data);
    types("lockstep metadata restore source-backup --data " + Shell.quote(data));
  }

  void start() throws Exception {
    types("lockstep cluster start \"$SOURCE\"");
  }

  void upgrade() throws Exception {
    assertThat(types("lockstep cluster upgrade \"$SOURCE\"")).contains("now at feature level");
  }

  Said ask(String... words) throws Exception {
    return tries("lockstep " + String.join(" ", words) + " \"$SOURCE\"");
  }

  /** Mounts {@code photos} with the certificate that the release has given to the client. */
  Path mountAtItsClient() throws Exception {
    types("lockstep mount photos photos -o ro \"$DESK\"");
    return stored.resolve("photos");
  }

  void clientsHaveTheirRights() throws Exception {
    types("lockstep mount desk desk \"$DESK\"");
    types("echo mine >desk/note; lockstep umount desk");
    refuses("lockstep mount photos refused -o rw \"$DESK\"", "read");
    refuses("lockstep mount private refused \"$DESK\"", "private");
    refuses("lockstep mount desk refused --dir machines/revoked", "revoked");
  }

  private void refuses(String line, String reason) throws Exception {
    Said said = tries(line);
    System.out.print(said.err());
    assertThat(said.exitCode()).as(line).isEqualTo(1);
    assertThat(said.err()).as(line).contains(reason);
  }

  private String types(String line) throws Exception {
    Said said = tries(line);
    assertThat(said.exitCode()).as("%s: %s%s", line, said.out(), said.err()).isZero();
    return said.out();
  }

  private Said tries(String line) throws Exception {
    String script = "cd \"$1\"; lockstep() { \"$0\" \"$@\"; }; " + line;
    return TestCluster.runProgram(
        variables,
        List.of("bash", "-ec", script, TestCluster.launcher().toString(), stored.toString()));
  }

  @Override
  public void close() throws IOException, UserError {
    try (source;
        desk) {
      TestCluster.shell(
          "cd \"$1\"; umount -c --force --lazy --quiet photos desk refused || :", stored);
    }
  }
}
