package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An administrator makes an honest mistake, and then follows only what the commands print. */
@Tag("soak")
@Needs({ROOT, FUSE})
@Timeout(Await.TEST_SECONDS)
class MachineMistakesIT {
  private static final String INIT = "lockstep cluster init --machine ash --listen 10.77.0.1";
  private static final String WRITE =
      "mkdir ~/m && lockstep mount v ~/m && echo precious >~/m/note && lockstep umount ~/m";
  private static final String READ =
      "lockstep mount v ~/m >&2 && cat ~/m/note && lockstep umount ~/m >&2";

  @Test
  void dataBeneathALateMountComesBack() throws Exception {
    try (Machines machines = new Machines("late-disk", 1)) {
      Operator ash = machines.operator(1);
      ash.types("mkdir ~/memory && mount -t tmpfs -o size=2G memory ~/memory");
      assertThat(ash.types("mkdir ~/memory/a && " + INIT + " --disk ~/memory/a").err())
          .contains("warning: ", "/a is in memory");
      ash.types("lockstep volume create v --replicas 1 && " + WRITE);
      assertThat(ash.types("lockstep doctor").err()).contains("note: ", "/a is in memory");

      ash.types("mount -t tmpfs -o size=2G disk ~/memory/a");
      String added = follow(ash, ash.finds("ash has its data beneath", "", "storage add"));
      assertThat(ash.types(READ).out()).isEqualTo("precious\n");
      ash.types(added.replaceFirst("(?s).*to delete it: ([^\n]*).*", "$1"));
      assertThat(ash.types(READ).out()).isEqualTo("precious\n");

      // Again, but a new daemon has begun on the later disk, as older versions advised.
      ash.types("lockstep cluster stop && mount -t tmpfs -o size=2G later ~/memory/a");
      ash.types("mkdir -m 700 ~/memory/a/lockstep && lockstep cluster start");
      follow(ash, ash.finds("ash has its data beneath", "", "storage add"));
      assertThat(ash.types(READ).out()).isEqualTo("precious\n");
    }
  }

  @Test
  void hiddenDirectoriesOfAMachineComeBack() throws Exception {
    try (Machines machines = new Machines("hidden-machine", 1)) {
      Operator ash = machines.operator(1);
      ash.types(INIT + " && lockstep volume create v --replicas 1 && " + WRITE);

      for (String hidden : new String[] {"", "/machine/master", "/machine/storage"}) {
        ash.types("lockstep cluster stop && mount -t tmpfs -o size=1M late ~/.lockstep" + hidden);
        if (hidden.endsWith("storage")) {
          // The master runs, and the storage daemon finds no room.
          ash.types("mount -o remount,ro ~/.lockstep" + hidden);
          ash.tries("lockstep cluster start");
        }
        String next = ash.finds("has its data beneath a mount", hidden, "umount");
        assertThat(ash.tries("lockstep doctor").out())
            .doesNotContain("--gone", "metadata restore", "has lost");
        ash.types(Operator.command(next, "umount"));
        assertThat(ash.types(READ).out()).isEqualTo("precious\n");
      }
    }
  }

  @Test
  void clientMountsAnUndeletedVolumeUntilItsDiskIsRemoved() throws Exception {
    try (Machines machines = new Machines("undeleted", 2)) {
      Operator ash = machines.operator(1);
      Operator laptop = machines.operator(2);
      ash.types("mkdir ~/a ~/b && " + INIT + " --disk ~/a --disk ~/b:big");
      ash.types("lockstep volume create v --replicas 1 --class big && " + WRITE);
      laptop.types("mkdir ~/m && " + ash.types("lockstep client add laptop --volume v").out());
      assertThat(laptop.types(READ).out()).isEqualTo("precious\n");

      ash.types("lockstep volume delete v --force");
      assertThat(laptop.tries(READ).exitCode()).isEqualTo(1);
      ash.types("lockstep volume undelete v");
      assertThat(laptop.types(READ).out()).isEqualTo("precious\n");

      // No other disk has the class, so the replica cannot leave.
      ash.types("lockstep volume delete v --force && lockstep storage drain ash-disk2");
      String remove = "lockstep storage remove ash-disk2";
      assertThat(ash.tries("echo n | script -qec '" + remove + "' /dev/null").out())
          .contains("destroys the deleted volume v,", "nothing was changed");
      assertThat(ash.types("lockstep volume list --deleted").out()).containsPattern("\nv ");
      assertThat(ash.types(remove).err()).contains("destroys the deleted volume v,");
      assertThat(ash.tries("lockstep volume undelete v").err()).contains("no deleted volume");
    }
  }

  /** Types the advised {@code storage add}, while doctor advises no loss. Returns what it says. */
  private static String follow(Operator operator, String next) throws Exception {
    assertThat(operator.tries("lockstep doctor").out()).doesNotContain("--gone", "not mounted");
    return operator.types(Operator.command(next, "storage add")).err();
  }

  @Test
  void reinstalledMachineBringsItsDisksBack() throws Exception {
    try (Machines machines = new Machines("reinstalled", 3)) {
      Operator ash = machines.operator(1);
      Operator oak = machines.operator(2);
      String join = ash.types(INIT).out().strip();
      oak.types("for d in a b; do mkdir ~/$d && mount -t tmpfs -o size=2G disk ~/$d; done");
      oak.types(join + " --machine oak --zone east --disk ~/a:big --disk ~/b");
      machines.operator(3).types(join + " --machine elm");
      ash.types("lockstep volume create v --replicas 1 --class big && " + WRITE);

      machines.cutPower(2);
      oak.types("rm -r ~/.lockstep");
      // The machines of this rig see each other's mounts.
      List<String> apart = new ArrayList<>(ash.machine());
      apart.addAll(List.of("unshare", "-m", "sh", "-c", "umount \"$0\"/[ab] && exec \"$@\""));
      apart.add(oak.home().toString());
      assertThat(new Operator(ash.home(), apart).finds("oak-disk2 is", "", "doctor on oak"))
          .contains("join with --disk");
      join = ash.types("lockstep cluster token").out().strip() + " --disk ~/a";
      assertThat(oak.tries(join + " --machine oak").err()).contains("--machine oak-2");
      String said = oak.types(join + " --machine oak-2").err();

      assertThat(ash.types(READ).out()).isEqualTo("precious\n");
      assertThat(said).contains("comes back with the replicas of oak", "oak-disk2 is still away");
      follow(oak, oak.finds("oak-disk2 has its data on a disk", "", "storage add"));
      oak.types(said.replaceFirst("(?s).*the former machine oak: ([^\n]*).*", "$1"));
      oak.findsNothing();
      assertThat(ash.types("lockstep storage list").out()).containsPattern("oak-2 .* east +big");
      assertThat(ash.masters().findValuesAsString("master")).containsOnly("ash", "elm", "oak-2");
    }
  }

  @Test
  void aBackupAndTheDisksOutliveAllSystems() throws Exception {
    try (Machines machines = new Machines("all-reinstalled", 3)) {
      Operator ash = machines.operator(1);
      Operator oak = machines.operator(2);
      Operator laptop = machines.operator(3);
      String join = ash.types("mkdir ~/a && " + INIT + " --zone east --disk ~/a:big").out().strip();
      oak.types("mkdir ~/a && " + join + " --machine oak --disk ~/a:big");
      ash.types("lockstep volume create v --replicas 2 --class big && " + WRITE);
      laptop.types("mkdir ~/m && " + ash.types("lockstep client add laptop").out());
      ash.types("lockstep metadata backup ~/names");
      ash.types("lockstep mount v ~/m && echo later >>~/m/note && lockstep umount ~/m");
      machines.cutPower(1);
      machines.cutPower(2);
      ash.types("rm -r ~/.lockstep");
      oak.types("rm -r ~/.lockstep");

      assertThat(ash.tries(INIT + " --disk ~/a").err()).contains("cluster init --restore ");
      String restore = " --disk ~/a --restore ~/names";
      assertThat(ash.tries(INIT.replace("ash", "laptop") + restore).err())
          .contains("is that of a client");
      // On another port, so that each address which a disk remembers is wrong.
      Said restored = ash.types(INIT + " --port 15240" + restore);
      assertThat(restored.err())
          .contains("comes back with the replicas of ash", "stay revoked")
          .doesNotContain("revoke ash");
      oak.types(restored.out().strip() + " --machine oak-2 --port 15240 --disk ~/a");

      assertThat(ash.types(READ).out()).isEqualTo("precious\nlater\n");
      assertThat(ash.types("lockstep storage list").out()).containsPattern("ash .* east +big");
      laptop.types("lockstep cluster start --masters 10.77.0.1:15240");
      assertThat(laptop.types(READ).out()).isEqualTo("precious\nlater\n");
    }
  }

  @Test
  void cloneLeavesAloneAndRemovalNamesTheDeadMaster() throws Exception {
    try (Machines machines = new Machines("clone-leaves", 4)) {
      Operator ash = machines.operator(1);
      Operator oak = machines.operator(2);
      Operator clone = machines.operator(4);
      String join = ash.types(INIT).out().strip();
      oak.types(join + " --machine oak");
      machines.operator(3).types(join + " --machine elm");
      Path copy = machines.home(4, ".lockstep");
      oak.types("lockstep cluster stop && cp -a ~/.lockstep/machine " + copy);
      assertThat(clone.tries("lockstep cluster leave").err()).contains("start the original");
      oak.types("lockstep cluster start");

      join = ash.types("lockstep cluster token --uses 2").out().strip();
      assertThat(clone.tries(join).err()).contains("lockstep cluster leave");
      assertThat(clone.types("lockstep cluster leave").err()).contains("is a clone");
      ash.findsNothing();
      assertThat(ash.types("lockstep storage list").out()).containsPattern("oak +running +demo");

      clone.types("mkdir ~/d && mv ~/.lockstep/machine/storage.left-* ~/d/lockstep");
      assertThat(clone.tries(join + " --machine fir --disk ~/d").err())
          .contains("is a copy of the disk of oak, which runs");
      assertThat(copy.resolve("machine/secret")).doesNotExist();
      assertThat(machines.home(4, "d").resolve("lockstep/identity")).exists();
      clone.types(join + " --machine fir");

      ash.types("lockstep master transfer ash");
      machines.cutPower(3);
      Said asked = ash.tries("echo n | script -qec 'lockstep master remove oak' /dev/null");
      assertThat(asked.out()).contains("only ash runs", "elm is dead", "nothing was changed");
      assertThat(ash.tries("lockstep master list").out()).contains("oak");
      assertThat(ash.types("lockstep master remove oak").err())
          .contains("only ash runs", "elm is dead", "lockstep master add");
      Await.untilAsserted(
          () -> oak.types("lockstep master add || lockstep master list | grep oak"));
      assertThat(ash.tries("lockstep master list").out()).containsPattern("oak .* running");
    }
  }

  @Test
  void secondClusterEndsUnlessItHasFiles() throws Exception {
    try (Machines machines = new Machines("two-inits", 2)) {
      Operator oak = machines.operator(2);
      String join = machines.operator(1).types(INIT).out().strip() + " --disk ~/a";
      oak.types("mkdir ~/a ~/b && lockstep cluster init --listen 10.77.0.2 --disk ~/a");
      oak.types("lockstep volume create v --replicas 1 && " + WRITE);
      assertThat(oak.tries("lockstep cluster dissolve").err()).contains("volume v has files");
      assertThat(oak.types(READ).out()).isEqualTo("precious\n");
      oak.types("lockstep volume delete v --force");

      for (String line : new String[] {join, "lockstep cluster leave", "lockstep cluster stop"}) {
        assertThat(oak.tries(line).err()).as(line).contains("lockstep cluster dissolve");
      }
      oak.types("cp -a ~/a/lockstep ~/b");
      assertThat(oak.tries("echo n | script -qec 'lockstep cluster dissolve' /dev/null").out())
          .contains("destroys the deleted volume v,", "nothing was changed");
      assertThat(oak.types("lockstep volume list --deleted").out()).containsPattern("\nv ");
      String dissolve = Operator.command(oak.tries("lockstep cluster leave").err(), "dissolve");
      assertThat(oak.types(dissolve).err()).contains("destroys the deleted volume v,");

      assertThat(oak.tries(join + " --disk ~/b").err()).contains("/b has data of cluster");
      assertThat(machines.home(2, ".lockstep").resolve("machine/machine")).doesNotExist();
      oak.types(join);
      assertThat(oak.types("lockstep storage list").out()).contains("ash", "10.77.0.2");
    }
  }
}
