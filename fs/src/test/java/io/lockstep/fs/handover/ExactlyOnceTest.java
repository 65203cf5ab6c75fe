package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Agent;
import io.lockstep.core.AgentThread;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.MemoryVfs;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Each new {@link ExactlyOnce} on the one slot stands for another process. */
class ExactlyOnceTest {
  private final RequestSlot slot = new RequestSlot(0, ByteBuffer.allocateDirect(RequestSlot.BYTES));

  private static ByteBuffer bytes(String text) {
    return StandardCharsets.UTF_8.encode(text);
  }

  /** A process dies over the append of "mine" at offset 2. The next one finds this content. */
  private boolean wasAppended(String content) throws Exception {
    try (MemoryVfs memory = new MemoryVfs()) {
      Vfs vfs = memory.vfs();
      long handle =
          vfs.files()
              .create(
                  Caller.getDefaultInstance(),
                  vfs.options().root(),
                  ByteString.copyFromUtf8("log"),
                  0644,
                  OpenMode.READ_WRITE)
              .handle();
      OpenFile file = vfs.files().get(handle);
      slot.clear();
      assertThat(new ExactlyOnce(slot).wasAppended(file, bytes("mine"))).isFalse();
      file.descriptor().appendsAt(2);
      vfs.files().write(handle, 0, bytes(content), false);
      return new ExactlyOnce(slot).wasAppended(file, bytes("mine"));
    }
  }

  @Test
  void appendIsRepeatedOnlyIfNoneOfItArrived() throws Exception {
    assertThat(wasAppended("..mine, and more")).isTrue();
    assertThat(wasAppended("..")).isFalse();
    assertThat(wasAppended("..theirs")).isFalse();
    assertThatThrownBy(() -> wasAppended("..mi")).isInstanceOf(Outcome.class);
  }

  /** Its agent never runs, so it sends nothing. */
  private static MasterClient session(long origin, long lastSequence) {
    Agent idle = new AgentThread("idle", SystemClock.INSTANCE, 16, (name, failure) -> {});
    MasterClient client =
        new MasterClient(List.of("master:1"), null, idle, Times.DEFAULT, new Random(1));
    client.onOpened(
        SessionReply.newBuilder().setOrigin(origin).setLastSequence(lastSequence).build());
    return client;
  }

  private static Request change(long parent, long lease) {
    return Request.newBuilder()
        .setRemoveEntry(RemoveEntry.newBuilder().setParent(parent))
        .setFoundNamesLease(lease)
        .build();
  }

  private Request send(MasterClient master, Request change) throws Outcome {
    ExactlyOnce once = new ExactlyOnce(slot);
    once.inherit(master);
    return once.number(master, change);
  }

  @Test
  void onlyTheSameChangeGetsTheSameNumber() throws Outcome {
    assertThat(send(session(7, 4), change(1, 100)).getSequence()).isEqualTo(5);
    Request repeated = send(session(7, 9), change(1, 200));
    assertThat(repeated.getSequence()).isEqualTo(5);
    assertThat(repeated.getLowWater()).isEqualTo(5);
    assertThat(send(session(7, 9), change(2, 200)).getSequence()).isEqualTo(10);
  }

  private static Request rename(long parent, boolean noReplace) {
    return Request.newBuilder()
        .setRenameEntry(RenameEntry.newBuilder().setParent(parent).setNoReplace(noReplace))
        .build();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void bothTriesOfARenameCountAsTheSameChange(boolean noReplace) throws Outcome {
    assertThat(send(session(7, 4), rename(1, noReplace)).getSequence()).isEqualTo(5);
    assertThat(send(session(7, 9), rename(1, !noReplace)).getSequence()).isEqualTo(5);
    assertThat(send(session(7, 9), rename(2, !noReplace)).getSequence()).isEqualTo(10);
  }

  @ParameterizedTest
  @ValueSource(strings = {"false", "true"})
  @Tag("long")
  void mutantThatDoesNotCompareTheBytesOfAnAppendIsCaught(String always) {
    Patch.of(ExactlyOnce.class, "found.slice(0, count).equals(bytes.slice().limit(count))", always)
        .assertCaughtBy(() -> new ExactlyOnceTest().appendIsRepeatedOnlyIfNoneOfItArrived());
  }

  @ParameterizedTest
  @ValueSource(strings = {"false", "true"})
  @Tag("long")
  void mutantThatDoesNotCompareChangesIsCaught(String always) {
    Patch.of(ExactlyOnce.class, "slot.checksum.get() == checksum", always)
        .assertCaughtBy(() -> new ExactlyOnceTest().onlyTheSameChangeGetsTheSameNumber());
  }

  @Test
  void changeOfAnEndedSessionFails() throws Outcome {
    send(session(7, 0), change(1, 0));
    assertThatThrownBy(() -> send(session(8, 0), change(1, 0))).isInstanceOf(Outcome.class);
  }
}
