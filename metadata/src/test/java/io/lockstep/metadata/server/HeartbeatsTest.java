package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** The registration of a daemon whose database is damaged (P36). */
class HeartbeatsTest {
  private static Reply registerDamaged(VirtualMaster master, FakeDaemon daemon) {
    Request.Builder request = daemon.registration().toBuilder();
    request.getRegisterDaemonBuilder().setDamage("a bad block").getMemoryBuilder().getOwnBuilder();
    return master.call(request.build());
  }

  /** Like a daemon before feature level 4, the fake one has registered without its memory. */
  @Test
  void damagedDaemonIsAnOldCopyEvenWithoutAStamp() throws IOException {
    VirtualMaster master = new VirtualMaster(1);

    Reply reply = registerDamaged(master, master.daemons.getFirst());

    assertThat(Replies.code(reply)).isEqualTo(ErrorCode.CONFLICT);
    assertThat(reply.getRegisterDaemon().hasRemembered()).isTrue();
  }
}
