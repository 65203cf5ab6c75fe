package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("soak")
@Needs({ROOT, FUSE})
class HostNamesIT {
  @Test
  void nameMayMeanLoopbackOrSeveralAddresses() throws Exception {
    try (Machines machines = new Machines("names", 2)) {
      String init = "lockstep cluster init --listen oak";
      Said refused = machines.operator(1).tries(knowing(machines, 1, "127.0.1.1") + init);
      assertThat(refused.exitCode()).isEqualTo(2);
      assertThat(refused.err()).contains("127.0.1.1", "/etc/hosts");

      String oak = Machines.address(1);
      String join = machines.operator(1).types(knowing(machines, 1, "127.0.1.1", oak) + init).out();
      // The first address has no route, and nobody answers at the second.
      String elm = knowing(machines, 2, "10.78.0.1", Machines.address(9), oak);
      machines.operator(2).types(elm + join);
      assertThat(machines.operator(2).types(elm + "lockstep storage list").out())
          .contains("oak", Machines.address(2));
    }
  }

  /** The words before a command for which the name oak has these addresses. */
  private static String knowing(Machines machines, int machine, String... addresses)
      throws IOException {
    Path hosts = machines.home(machine, "").resolve("hosts");
    Files.writeString(hosts, "127.0.0.1 localhost\n" + String.join(" oak\n", addresses) + " oak\n");
    return "LOCKSTEP_JVM_OPTS+=' -Djdk.net.hosts.file=" + hosts + "' ";
  }
}
