package io.lockstep.core;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Commands for tests that run one of their classes in a short-lived JVM. Immutable. */
public final class ChildJvm {
  /** The packaged product, if the gate has named it. Its AOT cache halves a start. */
  private static final String PRODUCT = System.getProperty("test.product");

  private ChildJvm() {}

  /** Returns a list to which the caller can add the program's arguments. */
  public static List<String> command(Class<?> main, String... options) {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:C1MaxInlineSize=6",
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:-BytecodeVerificationRemote",
                "--enable-native-access=ALL-UNNAMED",
                "-Djava.io.tmpdir=" + System.getProperty("java.io.tmpdir"),
                "-Dio.netty.machineId=02:00:00:00:00:01"));
    String logging = System.getProperty("logback.configurationFile");
    if (logging != null) {
      command.add("-Dlogback.configurationFile=" + logging);
    }
    String classPath = System.getProperty("java.class.path");
    if (PRODUCT != null) {
      Path cache = Path.of(PRODUCT, "aot-" + System.getProperty("java.version"), "mount.aot");
      if (Files.exists(cache)) {
        command.addAll(List.of("-XX:AOTCache=" + cache, "-Xlog:aot*=off", "-Xlog:cds*=off"));
        command.add("-Djava.library.path=" + PRODUCT + "/native");
        // Java uses a cache only if the class path begins with the one that it was made for.
        classPath = PRODUCT + "/lib/lockstep.jar:" + classPath;
      }
    }
    command.addAll(List.of(options));
    command.addAll(List.of("-cp", classPath, main.getName()));
    return command;
  }
}
