package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Shell;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.undelete.Undelete;
import java.nio.file.Path;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests {@code undelete} on real mounts. Each test has its own directory in two snapshots. */
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Needs({ROOT, FUSE})
class UndeleteIT extends ClusterCase {
  private static final String DESCRIBE =
      """
      find . -printf '%p %y %m %U:%G %n %T@ %l\\n' | sort | cat -v
      find . -print0 | sort -z | xargs -0 getfattr -hd -m - -e hex | cat -v
      find . -type f -size -9M -exec md5sum {} + | sort | cat -v
      stat -c '%s %t:%T' sparse device
      """;

  private static Path here;
  private static Path there;
  private static String described;
  private static String withoutSnapshots;

  @BeforeAll
  static void makeSnapshotsThenDelete() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
    withoutSnapshots = undelete("file").err();
    script(
        here,
        """
        mkdir -p tree/closed private/below raced/below cancelled $'gone\\xff/closed'
        echo one | tee file early private/below/{a,b} raced/{a,below/a} cancelled/{a,b} $'gone\\xff/\\xfe'
        chown 7:8 private; chmod 710 private; ln -s private/below shortcut
        chown 7:8 gone*/$'\\xfe'; chmod 6754 gone*/$'\\xfe'; chmod 555 gone*/closed gone*
        cd tree
        echo odd >$'-a\\n\\xff'; echo program >program; ln program closed/link; touch empty
        truncate -s 8M sparse; echo middle | dd of=sparse bs=1M seek=3 conv=notrunc
        mkfifo fifo; mknod device c 240 300; ln -s $'no//where\\xfe/' symlink; ln -P symlink symlink2
        chown -h 7:8 program symlink fifo; chmod 6750 program; setcap cap_net_raw=p program
        setfattr -n user.a -v 0x00ff empty; setfattr -n user.b .; setfattr -hn trusted.c -v c symlink
        setfacl -m u:9:r empty fifo; setfacl -dm g:9:rx closed; chmod 500 closed
        touch -hd '1960-01-02 03:04:05.123456789' ./* .
        """);
    described = script(here.resolve("tree"), DESCRIBE);
    // Their names are not in the order of their times.
    snapshot("create", "undelete-z");
    script(here, "echo two >file; rm early");
    snapshot("create", "undelete-a");
    script(here, "rm -r tree file private raced cancelled; setfacl -dm u:11:rwx .; chmod g+s .");
  }

  private static void snapshot(String action, String name) {
    assertThat(cluster.ask("snapshot", action, VOLUME, name).exitCode()).isZero();
  }

  @AfterEach
  void nothingIsLeftBehind() throws Exception {
    assertThat(script(there, "find . -name '.lockstep-*'")).isEmpty();
  }

  @AfterAll
  static void deleteAll() throws Exception {
    snapshot("delete", "undelete-z");
    snapshot("delete", "undelete-a");
    script(here.getParent(), "rm -r " + here.getFileName());
  }

  private static Said undelete(String path, String... options) {
    return TestCluster.askAlone(
        Stream.concat(Stream.of("undelete", here + "/" + path), Stream.of(options)).toList());
  }

  /** Runs a script on the other mount after each step of the copy. */
  private static void undeleteDuring(String path, String text) throws Exception {
    new Undelete(
            (files, bytes) -> assertThatCode(() -> script(there, text)).doesNotThrowAnyException())
        .run(here + "/" + path, null, null, ZonedDateTime.now(ZoneOffset.UTC));
  }

  @Test
  void treeComesBackWithAllAttributesAndInheritsNone() throws Exception {
    Said said = undelete("tree", "--output=json");
    assertThat(said.err()).isEmpty();
    assertThat(said.json().path("bytes").asLong()).as("holes are not copied").isLessThan(1 << 20);
    assertThat(script(there.resolve("tree"), DESCRIBE)).isEqualTo(described);
  }

  @Test
  void newestSnapshotThatHasThePathIsUsedUnlessAnotherIsWanted() {
    assertThat(undelete("early").out()).contains("undelete-z");
    assertThat(undelete("file", "--at=now").out()).contains("undelete-a");
    assertThat(undelete("file", "--at=undelete-z").err()).contains("is not overwritten");
    assertThat(undelete("file", "--at=undelete-z", "--to=" + here + "/old").err()).isEmpty();
    assertThat(there.resolve("file")).hasContent("two");
    assertThat(there.resolve("old")).hasContent("one");
  }

  @Test
  void refusalsSayWhatToDo() {
    assertThat(withoutSnapshots).contains("lockstep snapshot schedule demo --every 1h --keep 24");
    assertThat(undelete("file", "--at=2 days ago").err()).contains("leave --at out");
    assertThat(undelete("file", "--at=soon").exitCode()).isEqualTo(2);
    assertThat(undelete("file", "--to=" + here + "/no/where").err()).contains("make it first");
    assertThat(undelete("never").err()).contains("no snapshot has");
    assertThat(undelete("../../outside").err()).contains("not in a mounted volume");
  }

  @Test
  void missingParentsComeBackWithTheirRightsAndWithoutOtherEntries() throws Exception {
    assertThat(undelete("shortcut/a").err()).isEmpty();
    assertThat(script(there, "stat -c '%a %u' private; ls private/below")).isEqualTo("710 7\na");
  }

  @Test
  void namesThatAppearDuringTheCopyAreNotOverwritten() throws Exception {
    undeleteDuring("raced/below", "test ! -e raced/below; mkdir -p raced");
    assertThat(there.resolve("raced/below/a")).hasContent("one");
    assertThatThrownBy(() -> undeleteDuring("raced/a", "echo mine >raced/a"))
        .hasMessageContaining("is not overwritten");
    assertThat(there.resolve("raced/a")).hasContent("mine");
  }

  @Test
  void cancelledCopyLeavesNothingAndTheNextRemovesWhatAKilledOneLeft() throws Exception {
    AtomicReference<Undelete> first = new AtomicReference<>();
    first.set(
        new Undelete((files, bytes) -> {
          assertThat(undelete("cancelled").err()).contains("another undelete");
          assertThatCode(() -> script(here, "mkdir killed; cp -a .lockstep-* killed"))
              .doesNotThrowAnyException();
          first.get().cancel();
        }));
    assertThatThrownBy(() ->
            first.get().run(here + "/cancelled", null, null, ZonedDateTime.now(ZoneOffset.UTC)))
        .hasMessageContaining("interrupted");
    script(here, "test ! -e cancelled; test ! -e .lockstep-*; mv killed/.lockstep-* .");
    assertThat(undelete("cancelled").out()).contains("2 files");
  }

  @Test
  void userWithoutPrivilegesRestoresTheDeletedWorkingDirectory() throws Exception {
    String said =
        script(
            here,
            "cd gone*; rm -r \"$PWD\"; setpriv --bounding-set=-all,+dac_read_search "
                + Shell.quote(TestCluster.launcher())
                + " undelete $'../gone\\xff' 2>&1 | cat -v");
    assertThat(said)
        .contains("could not restore the owner", "could not restore the group", "1 file");
    assertThat(script(there, "stat -c %a gone* gone*/*")).isEqualTo("555\n555\n744");
  }
}
