package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which of several Javas the scripts build with, and which they run with. */
class JavaChoiceTest {
  /** Makes a JRE 26 and a JDK 25. */
  private static final String JAVAS =
      """
      mkdir -p jre/bin jdk/bin
      install /dev/null jre/bin/java; echo 'JAVA_VERSION="26"' >jre/release
      install /dev/null jdk/bin/java; echo 'JAVA_VERSION="25"' >jdk/release
      install /dev/null jdk/bin/javac
      """;

  @TempDir Path top;

  private String run(String commands) throws Exception {
    return new SourcedScript("common.sh", top).run(JAVAS + commands);
  }

  @Test
  void buildPassesOverAJreThatRunsTheProduct() throws Exception {
    String said =
        run(
            """
            LOCKSTEP_JAVA=$PWD/jre/bin/java PATH=$PWD/jdk/bin:$PATH
            find_java; echo "runs on $java_major"
            use_jdk; echo "builds on $java_major"; bash -c 'echo "${JAVA_HOME##*/}"'
            """);
    assertThat(said.lines()).containsExactly("runs on 26", "builds on 25", "jdk");
  }

  @Test
  void javaHomeThatIsPassedOverIsNamed() throws Exception {
    String said =
        run(
            """
            LOCKSTEP_JAVA= PATH=$PWD/jdk/bin:$PATH
            for JAVA_HOME in "" jre nowhere; do find_java; warn_of_java_home 2>&1; done
            """);
    assertThat(said.lines()).singleElement().asString().contains("(nowhere)", "jdk/bin/java");
  }

  @Test
  void olderJavaIsPassedOver() throws Exception {
    String said =
        run(
            """
            cp -r jdk old; echo 'JAVA_VERSION="21.0.4"' >old/release
            LOCKSTEP_JAVA= JAVA_HOME=$PWD/old PATH=$PWD/jdk/bin:$PATH; use_jdk; echo ${JAVA_HOME##*/}
            """);
    assertThat(said).isEqualTo("jdk");
  }

  @Test
  void olderMavenAndNodeCountAsMissing() throws Exception {
    String said =
        run(
            """
            fake() { printf '#!/bin/sh\\necho "%s"\\n' "$2" >"jdk/bin/$1"; chmod +x "jdk/bin/$1"; }
            PATH=$PWD/jdk/bin:$PATH; fake npm ""
            for v in 3.9.16 3.10.0 4.0.0; do fake mvn "Apache Maven $v"; ! has_mvn || echo $v; done
            for v in v9.1.0 v24.1.0 v26.0.0; do fake node $v; ! has_node || echo $v; done
            """);
    assertThat(said.lines()).containsExactly("3.10.0", "4.0.0", "v26.0.0");
  }

  @Test
  void archiveOfMavenWithAWrongChecksumIsNotUnpacked() throws Exception {
    String said =
        run(
            """
            printf '#!/bin/sh\\necho other >apache-maven-3.10.3-bin.tar.gz\\n' >jdk/bin/mvn; chmod +x jdk/bin/mvn
            has_mvn() { false; }; as_root() { echo "as root: $*"; }
            PATH=$PWD/jdk/bin:$PATH; (install_maven) || echo refused
            """);
    assertThat(said).contains("wrong SHA-512").endsWith("refused").doesNotContain("as root");
  }

  @Test
  void fullVersionIsFound() throws Exception {
    String said =
        run(
            """
            echo 'JAVA_VERSION="25.0.3"' >jdk/release
            LOCKSTEP_JAVA=$PWD/jdk/bin/java; find_java; echo $java_major $java_version
            """);
    assertThat(said).isEqualTo("25 25.0.3");
  }

  @Test
  void mavenIsNotGivenAJreThatJavaHomeNames() throws Exception {
    assertThat(run("JAVA_HOME=$PWD/jre PATH=$PWD/jdk/bin:$PATH; use_jdk; echo ${JAVA_HOME##*/}"))
        .isEqualTo("jdk");
  }
}
