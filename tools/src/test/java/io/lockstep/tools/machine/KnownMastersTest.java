package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KnownMastersTest {
  private final ClusterDirectory directory;
  private final KnownMasters known;

  KnownMastersTest(@TempDir Path top) throws IOException {
    directory = new ClusterDirectory(top);
    new MachineFile("a", "a", 1).write(directory.machineFile());
    known = new KnownMasters(directory);
    known.replace(List.of("a:1"));
  }

  private void hear(String... masters) throws IOException {
    StorageDirectory.keepMasters(directory.data(ClusterDirectory.STORAGE), List.of(masters));
  }

  @Test
  void clusterThatHasHadThreeMastersWantsThemBack() throws Exception {
    known.keepWanted();
    assertThat(known.wanted()).isEqualTo(1);
    hear("a:1", "b:1", "c:1");
    known.keepWanted();
    hear("a:1", "b:1");
    assertThat(known.wanted()).isEqualTo(3);
  }

  @Test
  void numberOfTheOperatorHolds() throws Exception {
    known.want(1);
    hear("a:1", "b:1", "c:1");
    known.keepWanted();
    assertThat(known.wanted()).isEqualTo(1);
  }

  @Test
  void oldAddressIsForgotten() throws Exception {
    new MachineFile("a", "a", 1).write(directory.machineFile());
    hear("a:1", "b:1");
    known.move("a:1", "new:1");
    assertThat(directory.masterAddress()).isEqualTo("new:1,b:1");
  }
}
