package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Entries;
import io.lockstep.tools.config.YamlFile;
import java.nio.file.Path;
import java.util.Map;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The settings of all daemons, from {@code --config} or from flags. Confined to its command. */
public final class DaemonOptions {
  @Option(
      names = "--config",
      paramLabel = "FILE",
      description = "YAML file with these settings under the same names; flags win over it")
  private Path config;

  @Option(names = "--data", paramLabel = "DIR", description = "its directory")
  private Path data;

  @Option(
      names = "--host",
      paramLabel = "HOST",
      description = "listen on it (default: 127.0.0.1); others need a certificate")
  private String host;

  @Option(
      names = "--address",
      paramLabel = "HOST",
      description = "where others reach it, if that is not --host")
  private String address;

  @Option(
      names = "--port",
      paramLabel = "PORT",
      description = "listen on it (default: the one it had, at first a free one of 20000-29999)")
  private Integer port;

  @Option(
      names = "--secret-file",
      paramLabel = "FILE",
      description = "the cluster's secret, or a key with its certificate; mode 0600")
  private Path secretFile;

  @Option(
      names = "--metrics",
      paramLabel = "[HOST:]PORT",
      description = "serve /metrics and /health there (default: nowhere; HOST: 127.0.0.1)")
  private String metrics;

  @Mixin private ProcessOptions process;

  public boolean stopWithStdin() {
    return process.stopWithStdin();
  }

  public Entries entries(String command) throws UserError {
    Entries entries = config == null ? new Entries(command, Map.of()) : YamlFile.read(config);
    return entries
        .override("data", data)
        .override("host", host)
        .override("address", address)
        .override("port", port)
        .override("metrics", metrics)
        .override("secret-file", secretFile)
        .override("ready-file", process.readyFile())
        .override("log-file", process.logFile());
  }
}
