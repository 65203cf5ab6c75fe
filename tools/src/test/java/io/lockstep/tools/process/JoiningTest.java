package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.raft.InstallRules;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyServer;
import io.lockstep.wire.netty.ServerOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts a master that has lost its disk several times. The test is the leader that it asks. */
class JoiningTest {
  private static final String ADDRESS = "127.0.0.1:1";

  @TempDir private Path directory;
  private final List<JoinMasters> asked = new CopyOnWriteArrayList<>();
  private volatile ErrorCode answer = ErrorCode.OK;
  private NettyServer leader;
  private String others;

  @BeforeEach
  void startTheLeader() throws Exception {
    Path secret = directory.resolve("secret");
    Files.writeString(secret, "ab".repeat(32));
    Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
    leader =
        new NettyServer(
            new ServerOptions(
                "127.0.0.1",
                0,
                SecretFile.read(secret),
                Identity.of(Role.MASTER),
                (where, failure) -> {}),
            this::onRequest);
    others = "127.0.0.1:" + leader.start();
  }

  @AfterEach
  void stopTheLeader() throws Exception {
    leader.close();
  }

  private void onRequest(Request request, Payload payload, Responder responder) {
    payload.release();
    if (request.hasListMasters()) {
      responder.reply(
          Reply.newBuilder().setListMasters(ListMastersReply.newBuilder().setCluster(7)).build());
      return;
    }
    asked.add(request.getJoinMasters());
    if (answer.isOk()) {
      responder.ok();
    } else {
      responder.fail(answer, "the test says no");
    }
  }

  /** Begins a start of the master, until it has its identity. */
  private Joining start(String name) throws IOException, UserError {
    MasterSettings settings =
        new MasterSettings(
            directory.resolve("master"),
            "127.0.0.1",
            "",
            0,
            List.of(others),
            3,
            name,
            1,
            directory.resolve("secret"),
            null,
            null,
            null,
            /* dbCacheBytes= */ 32L << 20);
    Joining joining = Joining.of(settings, InstallRules.PRODUCTION);
    MasterDirectory.open(settings.data(), joining.options().cluster(), joining.options().master())
        .close();
    return joining;
  }

  /** It would take part with an empty log and the vote of the master that it was. */
  @Test
  void masterThatDiesBeforeItsFormerSelfHasLeftAsksAgain() throws Exception {
    start("m3");
    start("m3").leave(ADDRESS);
    assertThat(asked).hasSize(1);
    assertThat(asked.get(0).getFresh()).isTrue();
    assertThat(asked.get(0).getMastersMax()).isEqualTo(3);
    start("m3").leave(ADDRESS);
    assertThat(asked).as("it has left once, and may have made promises since").hasSize(1);
  }

  @Test
  void masterWhoseNameWasRefusedMayTakeAnother() throws Exception {
    answer = ErrorCode.EXISTS;
    Joining refused = start("m3");
    assertThatThrownBy(() -> refused.leave(ADDRESS)).hasMessageContaining("the test says no");
    answer = ErrorCode.OK;
    start("m4").leave(ADDRESS);
    assertThat(asked).extracting(JoinMasters::getMaster).containsExactly("m3", "m4");
    assertThat(start("m5").options().master()).as("for ever").isEqualTo("m4");
  }
}
