package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.storage.backups.BackupFile;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The system disk of the only master dies, and nobody has made a backup. The operator types only
 * what the commands print. The gate has AutomaticBackupsTest and RestoreTest.
 */
@Tag("soak")
@Needs({ROOT, FUSE})
@Timeout(Await.TEST_SECONDS)
class LostMasterIT {
  private static final String INIT = "lockstep cluster init --machine ash --listen 10.77.0.1";
  private static final String KEY = ".lockstep/machine/signing-key";
  private static final String TOO_EARLY =
      "cd; set -- a/lockstep/metadata-backups/*.backup; lockstep metadata restore $1 --data .lockstep/machine/master";
  private static final String READ =
      "lockstep mount demo ~/m >&2 && cat ~/m/note && lockstep umount ~/m >&2";

  /** Notes the number of each file once it is synced, until the file {@code enough} exists. */
  private static final String LOAD =
      """
      cd; touch synced
      (
        for ((i = 1; ; i++)); do
          [[ ! -e enough ]] || break
          mkdir -p m/$((i % 5)) && seq $i 9999 | dd conv=fsync of=m/$((i % 5))/$i && echo $i >>synced
          sleep 0.1
        done
        touch ended
      ) </dev/null &>/dev/null &
      """;

  @Test
  void syncedFilesComeBackOnAnotherServer() throws Exception {
    try (Machines machines = new Machines("lost-master", 3)) {
      Operator ash = machines.operator(1);
      Operator oak = machines.operator(2);
      Operator elm = machines.operator(3);
      ash.types("mkdir ~/a && mount -t tmpfs -o size=2G disk ~/a");
      String join = ash.types(INIT + " --disk ~/a").out().strip() + " --masters 1";
      oak.types("mkdir ~/a && " + join + " --machine oak --disk ~/a");
      elm.types("mkdir ~/a ~/m && " + join + " --machine elm --disk ~/a");
      elm.types("lockstep mount demo ~/m");
      for (Operator server : List.of(ash, oak, elm)) {
        assertThat(Files.getPosixFilePermissions(awaitKey(server)))
            .isEqualTo(PosixFilePermissions.fromString("rw-------"));
      }

      elm.types(LOAD);
      Path synced = elm.home().resolve("synced");
      awaitMore(synced, 10);
      elm.types("cp ~/synced ~/before-backup");
      awaitBackup(ash, ash, oak);
      assertThat(oak.tries(TOO_EARLY).err()).contains("a master leads this cluster");
      awaitMore(synced, 3);
      machines.cutPower(1);
      ash.types("rm -r ~/.lockstep");

      assertThat(ash.tries("lockstep doctor").err())
          .contains("if a server of that cluster is left, run lockstep doctor there");
      String next = oak.finds("the metadata is out of reach", "has a backup", "lost for good");
      Said restored = oak.types(Operator.command(next, "metadata restore"));
      oak.types(printed(restored.out(), "\\((lockstep cluster start.*)\\)"));
      elm.types(printed(restored.err(), "on each other server and client: (.*)"));

      // The mount has stayed, and its program goes on.
      awaitMore(synced, 3);
      elm.types("touch ~/enough");
      Await.untilAsserted(() -> assertThat(elm.home().resolve("ended")).exists());
      String compare =
          "set -e; for i in $(cat %s); do seq $i 9999 | cmp - ~/m/$((i %% 5))/$i; done"
              .formatted(elm.home().resolve("before-backup"));
      elm.types(compare);

      // The restored master signs with the former key, so the reinstalled machine can join.
      String token = oak.types("lockstep cluster token").out().strip();
      assertThat(ash.types(token + " --machine ash-2 --masters 1 --disk ~/a").err())
          .contains("comes back with the replicas of ash");
      ash.types("mkdir ~/m && lockstep mount demo ~/m && " + compare);
    }
  }

  @Test
  void clusterComesBackWithoutItsKey() throws Exception {
    try (Machines machines = new Machines("lost-key", 4)) {
      Operator ash = machines.operator(1);
      Operator oak = machines.operator(2);
      Operator elm = machines.operator(3);
      Operator laptop = machines.operator(4);
      ash.types("mkdir ~/a && mount -t tmpfs -o size=2G disk ~/a");
      String join = ash.types(INIT + " --disk ~/a").out().strip() + " --masters 1";
      oak.types("mkdir ~/a && " + join + " --machine oak --disk ~/a");
      elm.types(join + " --machine elm");
      laptop.types(ash.types("lockstep client add laptop --volume demo").out());
      laptop.types(
          "mkdir ~/m && lockstep mount demo ~/m && echo precious >~/m/note && lockstep umount ~/m");
      assertThat(laptop.home().resolve(KEY)).doesNotExist();
      awaitKey(elm);
      awaitBackup(ash, ash);
      for (int server = 1; server <= 3; server++) {
        machines.cutPower(server);
      }
      ash.types("rm -r ~/.lockstep");
      oak.types("rm -r ~/.lockstep");
      elm.types("rm ~/" + KEY);

      String restore =
          printed(ash.tries("lockstep doctor").err(), "only if none is left: (.*)")
                  .replace("ADDRESS", Machines.address(1))
              + " --machine ash";
      assertThat(ash.tries(restore).err())
          .contains("nothing was restored", "lists elm, oak", "add --new-authority");
      Said restored = ash.types(restore + " --new-authority");
      assertThat(restored.err()).contains("new authority", "cluster token", "client add NAME");

      join = restored.out().strip();
      assertThat(oak.types(join + " --machine oak --masters 1 --disk ~/a").err())
          .contains("comes back with the replicas of oak")
          .doesNotContain("revoke");
      elm.finds("another cluster", "", "new authority");
      elm.types(join);
      awaitKey(elm);
      laptop.finds("the certificate of this machine", "", "client add NAME");
      laptop.types(ash.types("lockstep client add laptop").out());
      assertThat(laptop.types(READ).out()).isEqualTo("precious\n");
      assertThat(ash.types("lockstep client list").out()).containsPattern("laptop .*demo");
      machines.awaitHealed(1);
    }
  }

  private static Path awaitKey(Operator server) {
    Path key = server.home().resolve(KEY);
    Await.untilAsserted(() -> assertThat(key).exists());
    return key;
  }

  private static void awaitMore(Path synced, int files) throws Exception {
    int wanted = Files.readAllLines(synced).size() + files;
    Await.untilAsserted(
        () -> assertThat(Files.readAllLines(synced)).hasSizeGreaterThanOrEqualTo(wanted));
  }

  /** Creates a volume, and waits until these servers have the backup that follows. */
  private static void awaitBackup(Operator admin, Operator... servers) throws Exception {
    // The name of a backup tells its time to the second.
    long second = Instant.now().getEpochSecond();
    Await.untilAsserted(() -> assertThat(Instant.now().getEpochSecond()).isGreaterThan(second));
    admin.types("lockstep volume create second");
    for (Operator server : servers) {
      Await.untilAsserted(() ->
          assertThat(BackupFile.list(server.home().resolve("a/lockstep")))
              .anyMatch(backup -> backup.taken().getEpochSecond() > second));
    }
  }

  private static String printed(String output, String pattern) {
    Matcher command = Pattern.compile(pattern).matcher(output);
    assertThat(command.find()).as("%s in: %s", pattern, output).isTrue();
    return command.group(1);
  }
}
