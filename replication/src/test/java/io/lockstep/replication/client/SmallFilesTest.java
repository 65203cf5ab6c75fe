package io.lockstep.replication.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.replication.client.FileContent.Flushed;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Small files share their messages to the members, and are read again without any. */
class SmallFilesTest extends ClientCase {
  private static final int FILES = 5;

  /** Closes some files at once. Returns for each whether the members have received it. */
  private List<Boolean> closeTogether(Runnable before) throws Outcome {
    FakeCluster.Mount mount = cluster.mount();
    List<Opened> files = new ArrayList<>();
    for (int i = 0; i < FILES; i++) {
      FileContent content = mount.open(INODE + i);
      files.add(new Opened(content, content.newDescriptor(false)));
      files.get(i).write(0, "file " + i);
    }
    before.run();
    List<CompletableFuture<Boolean>> received = new ArrayList<>();
    for (Opened file : files) {
      received.add(file.file().beginFlush(file.descriptor()).thenApply(Flushed.RECEIVED::equals));
    }
    cluster.time.pass(SECOND_NS / 2);
    return received.stream().map(each -> each.getNow(null)).toList();
  }

  private Opened written(String text) throws Outcome {
    Opened file = open(cluster.mount());
    file.write(0, text);
    file.flush();
    return file;
  }

  private void assertHasAll(FakeMember member) {
    for (int i = 0; i < FILES; i++) {
      assertThat(member.object(INODE + i).bytes)
          .asString(StandardCharsets.UTF_8)
          .isEqualTo("file " + i);
    }
  }

  @Test
  void eachMemberGetsOneMessage() throws Outcome {
    assertThat(closeTogether(() -> {})).containsOnly(true);
    for (FakeMember member : cluster.members) {
      assertThat(member.bundles).containsExactly(FILES);
      assertThat(member.log).hasSize(FILES);
      assertHasAll(member);
    }
    assertComesToRest();
  }

  @Test
  void refusedWriteFailsAlone() throws Outcome {
    Runnable fence = () -> cluster.member(2).object(INODE + 1).newest = new Token(99, 1);
    assertThat(closeTogether(fence)).containsExactly(true, false, true, true, true);
  }

  @Test
  void memberThatMissesTheMessageHasAMarkForEachFile() throws Outcome {
    assertThat(closeTogether(() -> cluster.member(3).health = FakeMember.Health.DEAD))
        .containsOnly(true);
    for (int i = 0; i < FILES; i++) {
      assertThat(cluster.member(1).object(INODE + i).pending).containsExactly(3);
    }
  }

  @Test
  void writtenFileIsReadFromMemoryAlsoAfterItsPostOp() throws Outcome {
    Opened file = written("small file");
    cluster.time.pass(2 * SECOND_NS);
    assertThat(file.read(0, 100)).isEqualTo("small file");
    assertThat(file.read(6, 2)).isEqualTo("fi");
    assertThat(cluster.members).noneMatch(member -> member.log.contains(BodyCase.READ_OBJECT));
  }

  @Test
  void writtenPartIsNotTakenForTheWhole() throws Outcome {
    Opened file = written("small file");
    file.write(0, "tiny,");
    file.flush();
    assertThat(file.read(0, 100)).isEqualTo("tiny, file");
    file.file().truncate(2, Caller.getDefaultInstance());
    file.write(0, "so");
    file.flush();
    file.file().truncate(0, Caller.getDefaultInstance());
    file.file().truncate(2, Caller.getDefaultInstance());
    assertThat(file.read(0, 100)).isEqualTo("\0\0");
  }

  @Test
  void writeDuringTheFlushIsNotForgotten() throws Outcome {
    Opened file = open(cluster.mount());
    file.write(0, "old bytes");
    CompletableFuture<Void> arrives = new CompletableFuture<>();
    cluster.member(1).writesWaitFor = arrives;
    CompletableFuture<Flushed> received = file.file().beginFlush(file.descriptor());
    cluster.time.pass(10 * MEMBER_TRIP_NS);
    assertThat(received).isNotDone();
    file.write(0, "new");
    arrives.complete(null);
    file.flush();
    assertThat(file.read(0, 100)).isEqualTo("new bytes");
  }
}
