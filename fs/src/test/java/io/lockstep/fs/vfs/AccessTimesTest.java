package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.Timestamp;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class AccessTimesTest {
  private static final Caller ROOT = Caller.getDefaultInstance();

  private final MemoryVfs memory = new MemoryVfs();
  private final Vfs plain = memory.vfs();

  @AfterEach
  void close() {
    memory.close();
  }

  private Vfs withRelatime() {
    MasterPort current =
        new MasterPort() {
          @Override
          public Reply ask(Request request, long timeoutNs) throws Outcome {
            return memory.master.ask(request, timeoutNs);
          }

          @Override
          public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
            return memory.master.mutate(request, timeoutNs);
          }

          @Override
          public int level() {
            return FeatureLevel.SEVENTH;
          }
        };
    return new Vfs(
        current,
        new MemoryContents(memory.master),
        memory.locks(),
        plain.options().withRelatime(true),
        plain.clock());
  }

  private Attributes make(String name) throws Outcome {
    return plain.makeDirectory(ROOT, memory.master.root(), ByteString.copyFromUtf8(name), 0755);
  }

  @Test
  void readsShareOneMessageAndMoveNoCtime() throws Outcome {
    List<Attributes> made = List.of(make("a"), make("b"));
    try (Vfs vfs = withRelatime()) {
      made.forEach(each -> vfs.markRead(each.getInode()));
      vfs.markRead(999_999);
    }
    assertThat(memory.master.asked(BodyCase.MARK_READ)).isOne();
    for (Attributes before : made) {
      Attributes after = plain.attributes(before.getInode());
      assertThat(after.getAtime()).isNotEqualTo(before.getAtime());
      assertThat(after.getCtime()).isEqualTo(before.getCtime());
    }
  }

  @Test
  void timeThatAnotherMountSetsStaysUntilTheNextOpen() throws Outcome {
    long once = make("a").getInode();
    long twice = make("b").getInode();
    try (Vfs vfs = withRelatime()) {
      for (long inode : List.of(once, twice)) {
        vfs.markOpened(inode);
        plain.setAttributes(
            ROOT, inode, new AttributeChange().atime(Timestamp.getDefaultInstance()));
      }
      vfs.markOpened(twice);
    }
    assertThat(plain.attributes(once).getAtime()).isEqualTo(Timestamp.getDefaultInstance());
    assertThat(plain.attributes(twice).getAtime()).isNotEqualTo(Timestamp.getDefaultInstance());
  }

  /** {@code cp -p} asks the open file for the time that it copies. */
  @Test
  void openShowsOnlyOnceTheFileIsReadOrClosed() throws Outcome {
    Attributes made = make("a");
    try (Vfs vfs = withRelatime()) {
      vfs.markOpened(made.getInode());
      assertThat(vfs.attributes(made.getInode()).getAtime()).isEqualTo(made.getAtime());
      vfs.markClosed(made.getInode());
      assertThat(vfs.attributes(made.getInode()).getAtime()).isNotEqualTo(made.getAtime());
    }
  }

  @Test
  void timeThatIsSetAfterAReadStays() throws Outcome {
    long inode = make("a").getInode();
    try (Vfs vfs = withRelatime()) {
      vfs.markRead(inode);
      vfs.setAttributes(ROOT, inode, new AttributeChange().atime(Timestamp.getDefaultInstance()));
    }
    assertThat(plain.attributes(inode).getAtime().getSeconds()).isZero();
  }
}
