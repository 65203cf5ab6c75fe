package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Need;
import io.lockstep.core.Needs;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code tools/package/check-level}, with stand-ins for an old package and its processes. */
class CheckLevelTest {
  private static final String FUNCTIONS =
      """
      sources=${0%/tools/scripts}
      check=$sources/tools/package/check-level
      # old TREE VERSION LEVEL: without a level, its cluster does not answer.
      old() {
        tree=$(readlink -m "$1")
        mkdir -p "$tree/product"
        cat >"$tree/lockstep" <<END
      #!/bin/sh
      [ "\\$*" != --version ] || exec echo lockstep $2
      echo "\\$*" >>$PWD/asked
      [ -z "$3" ] || printf '{\\\\n  "version" : "$2",\\\\n  "level" : $3,\\\\n  "leader" : "oak:14240"\\\\n}\\\\n'
      exit 1
      END
        chmod +x "$tree/lockstep"
      }
      # A process of that tree with these arguments, which ends with this shell.
      runs() {
        mkfifo started
        exec 3> >(LOCKSTEP_DIST=$tree/product exec sh -c 'echo >started; read _' -jar "$tree/product/lib/lockstep.jar" "$@" >&- 2>&-)
        read -r <started
        rm started
      }
      verdict() { "$@" && echo passed || echo refused; }
      """;

  @TempDir Path top;

  private String run(String commands) throws Exception {
    return new SourcedScript("common.sh", top).run(FUNCTIONS + commands);
  }

  @ParameterizedTest
  @CsvSource({
    "0.1.0, '', master --port=1, runs version 0.1",
    "0.3.0+1, 3, storage --masters=a:1, runs version 0.3",
    "0.5.0+1, '', mount --foreground a:/v /mnt, runs version 0.5",
    "0.6.0+1, 5, cluster run master --dir /m, runs at feature level 5"
  })
  void refusalNamesBothWays(String version, String level, String words, String reason)
      throws Exception {
    assertThat(run("old t %s '%s'; runs %s; verdict $check t".formatted(version, level, words)))
        .contains(reason, "Finish the upgrade with version 0.6", "Unmount all volumes")
        .endsWith("refused");
  }

  @ParameterizedTest
  @CsvSource({
    "0.5.0+1, 5, console --port 1",
    "0.6.0+1, 6, master --port=1",
    "0.6.0+1, '', master --port=1",
    "0.7.0+1, 5, master --port=1"
  })
  void stoppedCurrentSilentAndWaitingClustersPass(String version, String level, String words)
      throws Exception {
    assertThat(run("old t %s '%s'; runs %s; verdict $check t u".formatted(version, level, words)))
        .isEqualTo("passed");
  }

  @Test
  void eachClusterIsAskedOnceWhereItsProcessesFindIt() throws Exception {
    String asked =
        run(
            """
            old t 0.6.0+1 6
            runs cluster run storage --dir '/my dir'; exec 4>&3
            runs cluster run master --dir '/my dir'; exec 5>&3
            runs master --host=::1 --port=7 --masters-max=0 --secret-file=/s; exec 6>&3
            runs storage --masters=a:1,b:1 --port=8 --secret-file /s
            $check t; cat asked
            """);

    assertThat(asked.lines())
        .containsExactlyInAnyOrder(
            "cluster status --dir=/my dir --output json",
            "cluster status --secret-file=/s --master=[::1]:7 --output json",
            "cluster status --secret-file=/s --master=a:1,b:1 --output json");
  }

  @Test
  void unitsStayWithTheOldTree() throws Exception {
    String said =
        run(
            """
            mkdir -p root/usr/local/bin new/{product,tools/scripts}
            cp "$0/common.sh" new/tools/scripts; cp -r "$sources/tools/package" new/tools
            old t 0.5.0+1 5; ln -s "$tree/lockstep" root/usr/local/bin; runs master --port=1
            verdict new/tools/package/install-units --root root
            """);

    assertThat(said).contains("runs version 0.5").endsWith("refused");
    assertThat(top.resolve("root/etc")).doesNotExist();
  }

  @Test
  @Needs(Need.DPKG)
  void dpkgKeepsTheOldPackageUntilItsProcessesHaveEnded() throws Exception {
    String said =
        run(
            """
            umask 022; PATH+=:/usr/sbin:/sbin
            mkdir -p root/var/lib/dpkg deb/DEBIAN
            put() {
              old deb/usr/lib/lockstep "$1" ''
              printf '%s\\n' 'Package: lockstep' "Version: $1" 'Architecture: all' 'Maintainer: m' 'Description: d' >deb/DEBIAN/control
              dpkg-deb -Znone --root-owner-group --build deb p.deb >/dev/null
              dpkg --root="$PWD/root" --log=/dev/null --force-not-root --force-script-chrootless -i p.deb >/dev/null 2>>errors || true
              tree=$(readlink -m root/usr/lib/lockstep)
              "$tree/lockstep" --version
            }
            put 0.5.0; runs mount a:/v /mnt; mount=$!
            install "$check" deb/DEBIAN/preinst
            put 0.7.0
            exec 3>&-; wait $mount || true
            put 0.7.0; runs master --port=1
            put 0.7.1
            """);

    assertThat(said.lines())
        .containsExactly("lockstep 0.5.0", "lockstep 0.5.0", "lockstep 0.7.0", "lockstep 0.7.1");
    assertThat(top.resolve("errors")).content().contains("runs version 0.5");
  }

  @Test
  void oldestLevelIsThatOfTheProduct() throws Exception {
    assertThat(run("grep ^oldest= $check")).isEqualTo("oldest=" + FeatureLevel.OLDEST_SERVED);
  }
}
