package io.lockstep.tools.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code tools/package/install-units} on a root directory of its own. */
class InstallUnitsTest {
  private static final String FUNCTIONS =
      """
      sources=${0%/tools/scripts}
      unpack() {
        mkdir -p "$1"/{product,tools/scripts}
        cp "$sources/lockstep" "$1"; cp "$0/common.sh" "$1/tools/scripts"; cp -r "$sources/tools/package" "$1/tools"
      }
      from() { "$1/tools/package/install-units" --root root "${@:2}"; }
      units=root/etc/systemd/system
      enable_disk() { ln -s /etc/systemd/system/lockstep-storage@.service $units/multi-user.target.wants/lockstep-storage@2.service; }
      install_deb() { unpack root/usr/lib/lockstep; ln -s product root/usr/lib/lockstep/current; }
      """;

  @TempDir Path scratch;
  private Path top;
  private Path units;

  @BeforeEach
  void unpack() throws Exception {
    top = scratch.toRealPath();
    units = top.resolve("root/etc/systemd/system");
    run("mkdir root; unpack old");
  }

  private String run(String commands) throws Exception {
    return new SourcedScript("common.sh", top).run(FUNCTIONS + commands);
  }

  @Test
  void allUnitsRunTheTreeWhereverItLies() throws Exception {
    run("mv old 'a & b'; umask 077; from 'a & b'");
    Path tree = top.resolve("a & b");

    assertThat(run("cd $units; echo lockstep-*"))
        .isEqualTo(run("cd \"$sources/tools/package/systemd\"; echo *"));
    assertThat(run("cat $units/lockstep-*"))
        .doesNotContain("/usr/lib/lockstep", "/usr/bin/lockstep");
    assertThat(Files.readAllLines(units.resolve("lockstep-master.service")))
        .contains(
            "RequiresMountsFor=\"" + tree + "\"",
            "ExecStart=\"" + tree + "/lockstep\" cluster run master --dir ${LOCKSTEP_DIR}");
    assertThat(
            Files.readAllLines(units.resolve("multi-user.target.wants/lockstep-shutdown.service")))
        .contains("ExecStop=-/usr/bin/timeout 60 \"" + tree + "/tools/package/sync-mounts\"");
    assertThat(run("cd root/etc/systemd/system-generators; stat -c %a *; head -n 1 *").lines())
        .containsExactly("755", "#!/bin/bash");
    assertThat(run("readlink root/sbin/{mount,{,u}mount.fuse{,blk}}.lockstep").lines())
        .containsOnly(tree + "/tools/package/mount.lockstep");
    assertThat(top.resolve("root/usr/local/bin/lockstep").toRealPath()).hasParent(tree);
  }

  @Test
  void anotherTreeTakesOverAndWhatWasEnabledStays() throws Exception {
    run("echo '[Unit]' >old/tools/package/systemd/lockstep-former.service; from old; enable_disk");
    run("unpack new; from new; from new");

    assertThat(run("cat $units/lockstep-*; find root -type l -printf '%l\\n'"))
        .contains(top + "/new/")
        .doesNotContain(top + "/old");
    assertThat(units.resolve("lockstep-former.service")).doesNotExist();
    assertThat(units.resolve("multi-user.target.wants/lockstep-storage@2.service"))
        .isSymbolicLink();
  }

  @Test
  void removalLeavesOnlyWhatTheAdministratorHasMade() throws Exception {
    String said =
        run(
            """
            mkdir -p $units/lockstep-master.service.d; touch $units/lockstep-master.service.d/own.conf
            echo mine >$units/lockstep-events.service; ln -s /dev/null $units/lockstep-backup.timer
            cp old/tools/package/systemd/lockstep-shutdown.service $units
            from old; enable_disk; from old --remove; from old --remove
            """);

    assertThat(said).contains("keeping your own " + units + "/lockstep-events.service");
    assertThat(units.resolve("lockstep-events.service")).hasContent("mine");
    assertThat(run("find root ! -type d -printf '%f\\n'").lines())
        .containsExactlyInAnyOrder("own.conf", "lockstep-events.service", "lockstep-backup.timer");
  }

  @Test
  void debTakesOverAndThenKeepsItsUnits() throws Exception {
    run("from old; enable_disk; install_deb; from root/usr/lib/lockstep");

    assertThat(run("! from old && ! from old --remove")).contains("the .deb of Lockstep");
    assertThat(run("find root/etc root/usr/local ! -type d -printf '%f %l'"))
        .isEqualTo("lockstep-storage@2.service /usr/lib/systemd/system/lockstep-storage@.service");
  }

  @Test
  void treeThatCannotRunAtBootChangesNothing() throws Exception {
    assertThat(run("mv old 100%; ! from 100%")).contains("systemd cannot run " + top + "/100%");
    assertThat(run("mv 100% old; rmdir old/product; ! from old")).contains("is no package");
    assertThat(top.resolve("root")).isEmptyDirectory();
  }

  @Test
  void unitsAreInstalledEvenIfHelpersCannotBe() throws Exception {
    assertThat(run("touch root/sbin; from old")).contains("going on without");
    assertThat(units.resolve("lockstep-storage.service")).exists();
  }
}
