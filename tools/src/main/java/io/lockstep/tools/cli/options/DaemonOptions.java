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
      description =
          "read settings from this YAML file, whose keys are the options without the leading"
              + " dashes; the command line overrides it")
  private Path config;

  @Option(
      names = "--data",
      paramLabel = "DIR",
      description = "the directory in which the daemon keeps its data")
  private Path data;

  @Option(
      names = "--host",
      paramLabel = "HOST",
      description =
          "the address to listen on; any but loopback needs a certificate in --secret-file (default: 127.0.0.1)")
  private String host;

  @Option(
      names = "--address",
      paramLabel = "HOST",
      description = "the address at which other processes reach the daemon (default: --host)")
  private String address;

  @Option(
      names = "--port",
      paramLabel = "PORT",
      description =
          "the port to listen on (default: a free one from 20000 to 29999, which later starts reuse)")
  private Integer port;

  @Option(
      names = "--secret-file",
      paramLabel = "FILE",
      description =
          "file with the cluster's secret, or with a key and its certificate; only its owner may"
              + " have access (mode 0600)")
  private Path secretFile;

  @Option(
      names = "--metrics",
      paramLabel = "[HOST:]PORT",
      description =
          "serve /metrics and /health over HTTP on this port; HOST is 127.0.0.1 unless given"
              + " (default: not served)")
  private String metrics;

  @Option(
      names = "--db-cache",
      paramLabel = "SIZE",
      description =
          "memory for the cache of the daemon's database, outside Java's heap (default: 32MiB for"
              + " a master, 16MiB for a storage daemon)")
  private String dbCache;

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
        .override("db-cache", dbCache)
        .override("secret-file", secretFile)
        .override("ready-file", process.readyFile())
        .override("log-file", process.logFile());
  }
}
