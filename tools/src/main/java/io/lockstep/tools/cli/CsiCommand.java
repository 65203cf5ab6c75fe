package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.process.Lifetime;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ServiceLoader;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep csi}. The module {@code csi} does the work. Confined to the main thread. */
@Command(
    name = "csi",
    description = {
      "Serves volumes to Kubernetes, as a CSI driver, until SIGTERM.",
      "Volumes stay mounted when the driver stops."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep csi --endpoint unix:///run/lockstep/csi.sock --node-id oak"})
public final class CsiCommand implements Callable<Integer> {
  /** The size of {@code sun_path}, without its last zero. */
  private static final int SOCKET_BYTES_MAX = 107;

  /**
   * The checked options.
   *
   * @param nodeTokenFile where the controller writes the token for nodes; null = nowhere
   * @param node null if it serves only as the controller
   */
  public record Settings(
      ClusterOptions cluster,
      @Nullable Path tokenFile,
      @Nullable Path nodeTokenFile,
      Path endpoint,
      boolean controller,
      @Nullable Node node) {}

  /** The options of the node's service. */
  public record Node(
      String id, int volumesMax, Path state, @Nullable Path holder, @Nullable Path registration) {}

  /** Found by {@link ServiceLoader}: the launcher adds its jar for this command. */
  public interface Driver {
    /** Returns when the sockets are open. */
    void start(Settings settings, Lifetime lifetime) throws UserError, IOException;
  }

  @Mixin private ClusterOptions cluster;

  @Option(
      names = "--endpoint",
      paramLabel = "unix://PATH",
      required = true,
      description = "the socket on which the driver listens")
  private String endpoint;

  @Option(
      names = "--node-id",
      paramLabel = "NAME",
      description = "name of this Kubernetes node; required, except with --only controller")
  private String nodeId = "";

  @Option(
      names = "--only",
      paramLabel = "controller|node",
      description = "serve one role (default: both)")
  private String only = "";

  @Option(
      names = "--token-file",
      paramLabel = "FILE",
      description =
          "file with the token from client add --provisioner; replaces --master, --dir and --secret-file")
  private Path tokenFile;

  @Option(
      names = "--write-node-token",
      paramLabel = "FILE",
      description =
          "make the controller write a token to this file that only allows mounting; nodes use it"
              + " as their --token-file")
  private Path nodeTokenFile;

  @Option(
      names = "--state",
      paramLabel = "DIR",
      description = "directory for the records and logs of mounts (default: ~/.lockstep/csi)")
  private Path state;

  @Option(
      names = "--holder",
      paramLabel = "SOCKET",
      description =
          "run the mounts in the container that listens on this socket, so that they survive a"
              + " restart of the driver's container")
  private String holder;

  @Option(
      names = "--register",
      paramLabel = "SOCKET",
      description =
          "register with the kubelet by creating this socket in its plugins_registry directory")
  private String registration;

  @Option(
      names = "--max-volumes",
      paramLabel = "N",
      defaultValue = "32",
      description =
          "the most volumes that Kubernetes may put on this node (default: ${DEFAULT-VALUE})")
  private int volumesMax;

  @Option(
      names = "--stop-with-stdin",
      description = "stop when stdin is closed, unless a newline was read from it first")
  private boolean stopWithStdin;

  @Override
  public Integer call() throws UserError, IOException, Outcome, InterruptedException {
    if (!only.matches("|controller|node")) {
      throw UserError.misuse("--only is \"%s\", expected controller or node", only);
    }
    if (tokenFile != null && !cluster.words().isEmpty()) {
      throw UserError.misuse("the token names the cluster: leave out%s", cluster.words());
    }
    if (nodeTokenFile != null) {
      checkNodeTokenFile();
    }
    Settings settings =
        new Settings(
            cluster,
            tokenFile,
            nodeTokenFile,
            socket("--endpoint", endpoint),
            !only.equals("node"),
            only.equals("controller") ? null : node());
    Driver driver =
        ServiceLoader.load(Driver.class)
            .findFirst()
            .orElseThrow(
                () -> UserError.failed("lockstep-csi.jar is missing; install Lockstep again"));
    Lifetime.run(stopWithStdin, lifetime -> driver.start(settings, lifetime));
    return 0;
  }

  private void checkNodeTokenFile() throws UserError, IOException {
    if (tokenFile == null || only.equals("node")) {
      throw UserError.misuse("--write-node-token is for a controller with --token-file");
    }
    if (Files.isDirectory(nodeTokenFile)
        || !Files.isDirectory(nodeTokenFile.toAbsolutePath().getParent())) {
      throw UserError.misuse(
          "--write-node-token is %s, expected a file in a directory that exists", nodeTokenFile);
    }
    if (Files.exists(nodeTokenFile) && Files.isSameFile(nodeTokenFile, tokenFile)) {
      throw UserError.misuse(
          "--write-node-token would overwrite --token-file: choose another file");
    }
  }

  private Node node() throws UserError {
    if (nodeId.isBlank()) {
      throw UserError.misuse("which node is this? give --node-id NAME, or --only controller");
    }
    Bounds.within("--max-volumes", volumesMax, 1, 1_000);
    return new Node(
        nodeId,
        volumesMax,
        (state == null ? ClusterDirectory.state().resolve("csi") : state).toAbsolutePath(),
        holder == null ? null : socket("--holder", holder),
        registration == null ? null : socket("--register", registration));
  }

  private static Path socket(String option, String text) throws UserError {
    String path = text.replaceFirst("(?i)^unix:(//)?", "");
    if (path.isEmpty() || path.contains("://")) {
      throw UserError.misuse("%s is \"%s\", expected unix://PATH", option, text);
    }
    Path socket = Path.of(path).toAbsolutePath();
    if (socket.toString().getBytes(StandardCharsets.UTF_8).length > SOCKET_BYTES_MAX) {
      throw UserError.misuse(
          "%s is %s: choose a path of at most %d bytes", option, socket, SOCKET_BYTES_MAX);
    }
    return socket;
  }
}
