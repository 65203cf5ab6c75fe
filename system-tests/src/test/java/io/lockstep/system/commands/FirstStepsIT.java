package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster.Said;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An operator sets up machines in directories of their own, and follows what the commands say. */
@Tag("soak")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Needs({ROOT, FUSE})
class FirstStepsIT {
  @Test
  void adviceWorksAsPrinted() throws Exception {
    try (Machines machines = new Machines("first-steps", 4)) {
      Operator first = machines.operator(1);
      String join =
          first
              .types("lockstep cluster init --dir ~/'my dir' --listen " + Machines.address(1))
              .out()
              .strip();
      stoppedMachineIsFoundAgain(first);
      revokedClientStaysOut(first, machines.operator(4));
      assertThat(machines.operator(2).tries(join).err()).contains("does not know the join token");
      join =
          first.types("lockstep cluster token --uses 2").out().strip() + " --masters 1 --dir ~/x";
      machines.operator(2).types(join);
      slowJoinIsRepeated(machines.operator(3), join);
      first.types("lockstep volume info demo");
    }
  }

  @Test
  void interruptedInitIsRepeated() throws Exception {
    try (Machines machines = new Machines("repeated-init", 1)) {
      Operator operator = machines.operator(1);
      String init = "lockstep cluster init --dir ~/x --listen " + Machines.address(1);
      operator.tries(
          init + " & until test -e ~/x/log/master.err; do sleep 0.01; done; kill -9 $!; wait");
      assertThat(shown(operator.tries(init + " --machine other"))).contains("has begun a cluster");
      assertThat(operator.types(init + " --port 15000").out()).contains("lockstep join");
      assertThat(shown(operator.tries(init))).contains("belongs to a cluster already");
    }
  }

  private static String shown(Said said) {
    System.out.print(said.out() + said.err());
    return said.err().strip();
  }

  private static void stoppedMachineIsFoundAgain(Operator operator) throws Exception {
    operator.types("lockstep cluster stop --dir ~/'my dir'");
    assertThat(shown(operator.tries("lockstep volume list"))).endsWith(": lockstep cluster start");
    operator.types("lockstep cluster start");
  }

  private static void revokedClientStaysOut(Operator operator, Operator laptop) throws Exception {
    laptop.types(operator.types("lockstep client add laptop --all-volumes").out());
    operator.types("lockstep metadata backup ~/b && lockstep client revoke laptop");
    operator.types(
        "until grep -qs laptop ~/'my dir'/storage/revoked; do sleep 0.1; done; lockstep cluster stop");
    Said said =
        operator.types(
            "cd ~/'my dir' && rm -r master && lockstep metadata restore ~/b --data master --revoke typo");
    assertThat(shown(said)).contains("shut out: laptop, typo (unknown");
    operator.types(said.out().substring(said.out().indexOf('(') + 1, said.out().indexOf(')')));
    assertThat(shown(laptop.tries("mkdir ~/m; lockstep mount demo ~/m"))).contains("revoked");
    laptop.types(operator.types("lockstep client add laptop2 --all-volumes").out());
  }

  private static void slowJoinIsRepeated(Operator operator, String join) throws Exception {
    Said slow =
        operator.tries(
            join
                + " & until test -e ~/x/log/storage.log; do sleep 0.01; done;"
                + " daemon=$(cat /proc/$!/task/*/children); kill -STOP $daemon; wait $!; kill -CONT $daemon");
    assertThat(shown(slow)).contains("is not ready after", "go on with it", "repeat this command");
    assertThat(shown(operator.types(join))).contains("creating volume demo");
    assertThat(shown(operator.tries(join))).contains("belongs to a cluster already", "start --dir");
  }
}
