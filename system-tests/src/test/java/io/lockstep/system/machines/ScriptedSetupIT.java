package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The commands with {@code --if-missing}: at first, again, after an interruption, and changed. */
@Tag("long")
@Needs({ROOT, FUSE})
class ScriptedSetupIT {
  private static final String INIT =
      "lockstep cluster init --if-missing --machine oak --listen 10.77.0.1";

  @Test
  void scriptOfTheFirstServerCanBeRepeatedAndNamesWhatDiffers() throws Exception {
    try (Machines machines = new Machines("scripted-first", 1)) {
      Operator oak = machines.operator(1);
      changesOnce(oak, INIT);
      differs(oak, INIT + " --zone east --port 15000", "--zone is none, not east", "not 15000");

      String create = "lockstep volume create photos --if-missing --mode 1777 --replicas ";
      changesOnce(oak, create + "1");
      differs(oak, create + "3 --owner 7:8", "--replicas is 1, not 3", "--owner is 0:0, not 7:8");
      assertThat(
              oak.types("script -qec 'lockstep volume create music --replicas 1' /dev/null").out())
          .contains("snapshot schedule music --every");
    }
  }

  @Test
  @Tag("soak")
  void scriptsOfFurtherMachinesCanBeRepeatedAndNameWhatDiffers() throws Exception {
    try (Machines machines = new Machines("scripted", 3)) {
      Operator oak = machines.operator(1);
      Operator elm = machines.operator(2);
      Operator laptop = machines.operator(3);
      String tokens = machines.home(1, "tokens") + "/";

      oak.types(INIT);
      oak.types("lockstep cluster stop");
      changesOnce(oak, INIT);
      String join = "lockstep join --if-missing --machine elm --masters 1";
      assertThat(elm.tries(join).exitCode()).isEqualTo(2);
      oak.types("lockstep cluster token --output json >" + tokens + "elm");
      String disk = " --disk " + machines.home(2, "disk");
      changesOnce(elm, join + disk + ":ssd --token-file - <" + tokens + "elm");
      differs(elm, join + disk + ":hdd", "is ssd, not hdd");
      differs(elm, join + " --no-disk", "/disk, not none");
      // As a join leaves it that is interrupted in its last step.
      elm.types("touch ~/.lockstep/machine/joining");
      changesOnce(elm, join);

      oak.types("lockstep volume create photos --mode 1777 --replicas 2");
      String add = "lockstep client add laptop --if-missing --volume photos";
      // The first token was lost, so the second run has to print another one.
      assertThat(oak.types(add).out()).startsWith("lockstep join ").endsWith("\nchanged\n");
      oak.types(add + " >" + tokens + "laptop");
      String joinAsClient = "lockstep join --if-missing --token-file " + tokens + "laptop";
      changesOnce(laptop, joinAsClient);
      assertThat(oak.types(add + " --output json").out())
          .contains("\"token\" : \"\"", "\"changed\" : false");
      differs(oak, add + " --read-only", "its access is read-write, not read-only");

      String mount = "lockstep mount --if-missing photos " + machines.home(3, "photos");
      changesOnce(laptop, mount);
      differs(laptop, mount + " -o ro", "-o is none, not ro");
      machines.cutPower(3);
      changesOnce(laptop, mount);
      laptop.types("lockstep umount ~/photos");

      differs(elm, joinAsClient, "it is a server, not the client laptop");
      differs(laptop, "lockstep cluster init --if-missing --listen 10.77.0.3", "not a server");
      oak.types("lockstep client revoke laptop");
      Await.untilAsserted(() -> assertThat(laptop.tries(joinAsClient).err()).contains("revoked"));
    }
  }

  private static void changesOnce(Operator operator, String command) throws Exception {
    assertThat(operator.types(command).out()).isEqualTo("changed\n");
    assertThat(operator.types(command).out()).isEqualTo("unchanged\n");
  }

  private static void differs(Operator operator, String command, String... words) throws Exception {
    Said said = operator.tries(command);
    assertThat(said.err()).contains(words).contains("nothing was changed");
    assertThat(said.exitCode()).isEqualTo(1);
  }
}
