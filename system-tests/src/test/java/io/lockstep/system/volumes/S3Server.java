package io.lockstep.system.volumes;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.core.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** SeaweedFS on loopback, from {@code weed} on the path. Confined to one test. */
final class S3Server implements AutoCloseable {
  private static final String HOST = "127.0.0.1";

  private final Process process;
  private final Map<String, Integer> ports = new HashMap<>();

  S3Server(Path directory) throws IOException {
    Files.writeString(
        directory.resolve("s3.json"),
        """
        {"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
          "credentials": [{"accessKey": "test-id", "secretKey": "test-key"}]}]}
        """);
    List<String> command =
        new ArrayList<>(
            List.of(
                "setpriv",
                "--pdeathsig",
                "KILL",
                "weed",
                "-logtostderr",
                "server",
                "-dir=.",
                "-ip=" + HOST,
                "-master.telemetry=false",
                "-master.volumeSizeLimitMB=64",
                "-volume.max=32",
                "-filer.localSocket=filer.sock",
                "-s3",
                "-s3.config=s3.json",
                "-s3.port.iceberg=0",
                "-s3.localSocket=s3.sock"));
    for (String part : List.of("master", "volume", "filer", "s3")) {
      command.add(freePort(part + ".port"));
      command.add(freePort(part + ".port.grpc"));
    }
    process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("log").toFile())
            .start();
    Await.untilAsserted(
        "SeaweedFS listens",
        () -> {
          if (!process.isAlive()) {
            throw new IOException("weed is missing, or has ended");
          }
          assertThatCode(
                  () -> new Socket(InetAddress.getLoopbackAddress(), ports.get("s3.port")).close())
              .doesNotThrowAnyException();
        });
  }

  private String freePort(String option) throws IOException {
    while (!ports.containsKey(option)) {
      try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
        if (!ports.containsValue(socket.getLocalPort())) {
          ports.put(option, socket.getLocalPort());
        }
      }
    }
    return "-" + option + "=" + ports.get(option);
  }

  String target() {
    return "s3:http://" + HOST + ":" + ports.get("s3.port") + "/backups";
  }

  String keys() {
    return "AWS_ACCESS_KEY_ID=test-id AWS_SECRET_ACCESS_KEY=test-key";
  }

  /**
   * The same through a credential_process. An address without a host keeps restic from asking for a
   * role.
   */
  String expiringKeys(Path directory) throws IOException {
    Path said =
        Files.writeString(
            directory.resolve("keys.json"),
            """
            {"Version": 1, "AccessKeyId": "test-id", "SecretAccessKey": "test-key", "Expiration": "2100-01-01T00:00:00Z"}
            """);
    return "AWS_CONTAINER_CREDENTIALS_FULL_URI=none AWS_SHARED_CREDENTIALS_FILE="
        + Files.writeString(
            directory.resolve("keys"), "[default]\ncredential_process = cat " + said);
  }

  @Override
  public void close() {
    Await.exit(process.destroyForcibly());
  }
}
