package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The launcher hides a token and the former directory before it starts any other program. */
class LauncherTokenTest {
  private static final String TOKEN = "CAESDjEwLjAuMC4xOjE0MjQw_a-b";

  /** A Java that shows what it gets, and a readlink that notes the arguments of its caller. */
  private static final String PROGRAMS =
      """
      mkdir -p jdk/bin dist; echo 'JAVA_VERSION="25"' >jdk/release
      printf '%s\\n' '#!/bin/sh' 'echo "${*} < $(cat)" | sed "s/.*lockstep.jar //"' >jdk/bin/java
      printf '%s\\n' '#!/bin/sh' "cat /proc/\\$PPID/cmdline >>$PWD/seen" "exec $(command -v readlink) \\"\\$@\\"" >jdk/bin/readlink
      chmod +x jdk/bin/*
      export PATH=$PWD/jdk/bin:$PATH LOCKSTEP_JAVA=$PWD/jdk/bin/java LOCKSTEP_DIST=$PWD/dist JAVA_HOME=
      """;

  @TempDir Path top;

  @ParameterizedTest
  @CsvSource({
    "join $token --machine oak, join --machine oak --token-file -",
    "join --zone east ${token:0:22} ${token:22} --disk a, join --zone east --disk a --token-file -",
    "join --token-file - <<< $token --no-disk, join --token-file - --no-disk",
    "join --token-file - \"<<<\" $token, join --token-file -",
    "mirror follow photos $token, mirror follow photos --token-file -"
  })
  void tokenReachesJavaOnStandardInput(String typed, String arguments) throws Exception {
    String launcher = Shell.quote(Path.of("../lockstep").toAbsolutePath());
    String said =
        new SourcedScript("common.sh", top)
            .run(PROGRAMS + "token=%s; %s %s".formatted(TOKEN, launcher, typed));
    assertThat(said).isEqualTo(arguments + " < " + TOKEN);
    assertThat(top.resolve("seen")).content().contains("--token-file").doesNotContain("CAES");
  }

  @Test
  void noProcessLearnsTheFormerDirectoryWhichMayBeInAMountThatWaits() throws Exception {
    String launcher = Shell.quote(Path.of("../lockstep").toAbsolutePath());
    String java = "printf '#!/bin/sh\\necho ${OLDPWD:-none}\\n' >jdk/bin/java; ";
    String said =
        new SourcedScript("common.sh", top)
            .run(PROGRAMS + java + "OLDPWD=/usr " + launcher + " doctor");
    assertThat(said).isEqualTo("none");
  }
}
