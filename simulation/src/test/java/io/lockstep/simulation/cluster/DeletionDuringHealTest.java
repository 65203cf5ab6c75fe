package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A deleted file leaves nothing on a member that is healed meanwhile (P15). */
class DeletionDuringHealTest {
  private final Delays delays = new Delays();
  private final SizeCase it =
      new SizeCase(1, 3, Variants.production().withPeers((role, peers) -> delays.delaying(peers)));
  private final StorageNode away = it.cluster.storages().get(2);

  @BeforeEach
  void missAWrite() {
    it.first.run(file -> file.append("old").fsync());
    away.kill(false);
    it.first.run(file -> file.append("new").fsync());
  }

  @AfterEach
  void close() {
    it.close();
  }

  private void delete() {
    it.first.run(file -> {
      file.files().release(file.handle());
      Vfs vfs = file.mount.vfs();
      vfs.unlink(Caller.getDefaultInstance(), vfs.options().root(), BehindCase.name("file"));
    });
    it.pass(30);
  }

  private void assertNothingIsLeftAfter(Delays.Delay delay) {
    delays.end(delay, it);
    it.pass(30);
    StatObject.Builder stat =
        StatObject.newBuilder()
            .setSet(it.cluster.masters().config().set())
            .setInode(it.first.inode());
    List<Reply> replies = new ArrayList<>();
    it.cluster.ask(
        away.address(),
        Request.newBuilder().setStatObject(stat).build(),
        reply -> replies.add(reply));
    it.pass(1);
    assertThat(Replies.code(replies.get(0))).isEqualTo(ErrorCode.OK);
    assertThat(Convert.token(replies.get(0).getObjectState().getNewestToken()))
        .isEqualTo(Token.NONE);
  }

  @Test
  void memberThatReturnsDuringTheDeletionIsNotForgotten() {
    Delays.Delay answers = delays.delayAnswers((to, request) -> request.hasDeleteObjects());
    delete();
    away.start();
    it.pass(5);
    assertNothingIsLeftAfter(answers);
  }
}
