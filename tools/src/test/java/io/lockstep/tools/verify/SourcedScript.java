package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** One of the scripts that {@code verify} sources, with a scratch directory as tree and home. */
record SourcedScript(String name, Path top) {
  static final Path SOURCES = Path.of("..").toAbsolutePath();

  /** Runs the commands in a new shell, and returns what they print. They must succeed. */
  String run(String commands) throws Exception {
    String script = "top=$PWD; source \"$0/common.sh\"; source \"$0/$1\"; " + commands;
    ProcessBuilder builder =
        new ProcessBuilder(
                "bash",
                "--norc",
                "-euo",
                "pipefail",
                "-c",
                script,
                SOURCES + "/tools/scripts",
                name)
            .directory(top.toFile())
            .redirectErrorStream(true);
    // In a hook of git, the environment names the developer's repository.
    builder.environment().keySet().removeIf(key -> !key.equals("PATH"));
    builder.environment().put("HOME", top.toString());
    Process bash = builder.start();
    bash.getOutputStream().close();
    String said = new String(bash.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(bash.waitFor()).as(said).isZero();
    return said.strip();
  }
}
