package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.FeatureLevel;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyServer;
import io.lockstep.wire.netty.ServerOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MachineTest {
  @Test
  void joinStartsNothingUnderALeaderThatReportsNoLevel(@TempDir Path top) throws Exception {
    ClusterDirectory directory = new ClusterDirectory(top);
    SecretFile.ensure(directory.secretFile());
    ServerOptions options =
        new ServerOptions(
            "127.0.0.1",
            0,
            SecretFile.read(directory.secretFile()),
            Identity.of(Role.MASTER),
            (_, _) -> {});
    try (NettyServer leader =
        new NettyServer(
            options,
            (_, payload, responder) -> {
              payload.release();
              responder.ok();
            })) {
      Machine machine = new Machine(new LocalCluster(directory, top, true, Map.of()), _ -> {});
      machine.describe(
          new MachineFile("oak", "127.0.0.1", 1), List.of("127.0.0.1:" + leader.start()));
      assertThatThrownBy(machine::finishJoining).hasMessageContaining(FeatureLevel.TWO_WAYS);
    }
    assertThat(directory.data(ClusterDirectory.MASTER)).doesNotExist();
    assertThat(directory.records().processes()).isEmpty();
  }
}
