package io.lockstep.tools.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.machine.Machine;
import io.lockstep.tools.machine.MachineFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeMachineTest {
  @TempDir private Path top;

  @Test
  void nodeJoinsWithoutADeadDiskButNeverWithoutAll() throws Exception {
    // A link to itself fails each stat.
    Path dead = Files.createSymbolicLink(top.resolve("dead"), Path.of("dead"));
    Path typo = top.resolve("typo");
    List<String> log = new ArrayList<>();
    assertThat(NodeMachine.withoutDead(List.of(Path.of(dead + ":ssd"), top, typo), log::add))
        .containsExactly(top, typo);
    assertThat(log).singleElement().asString().contains("storage add", dead + ":ssd");
    assertThat(NodeMachine.withoutDead(List.of(dead), log::add)).containsExactly(dead);
  }

  @Test
  void nodeTakesANewAddressThoughADiskRefusesWrites() throws Exception {
    ClusterDirectory directory = new ClusterDirectory(top);
    MachineFile.of("oak", "127.0.0.1", 14240).write(directory.machineFile());
    Files.createDirectories(top.resolve("storage/masters.tmp/in-the-way"));
    Path heard = Files.writeString(top.resolve("storage/masters"), "127.0.0.1:14240\n");
    new Machine(new LocalCluster(directory, top, false, Map.of()), step -> {})
        .move("127.0.0.2", List.of());
    assertThat(heard).as("the write has failed").hasContent("127.0.0.1:14240");
    assertThat(MachineFile.read(directory.machineFile()).listen()).isEqualTo("127.0.0.2");
    assertThat(directory.masterAddress()).contains("127.0.0.2:14240");
  }
}
