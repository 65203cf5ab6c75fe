package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** journald truncates its file to the same size after each entry, to wake its readers (P18). */
class RepeatedTruncationTest {
  private static final String FILE_WRITES = "io.lockstep.replication.writes.FileWrites";
  private static final int FILE_BYTES = 32 << 10;

  @Test
  void onlyTheFirstUnderALeaseIsSentAndAllMoveTheTime() {
    play(it -> {
      assertThat(it.isSent()).isTrue();
      it.sent.clear();
      for (int entry = 0; entry < 20; entry++) {
        it.pass(entry % 5 == 0 ? 0.3 : 0.001);
        it.run(it.first, it::truncate);
      }
      assertThat(it.sent).doesNotContainKeys(BodyCase.TRUNCATE_OBJECT, BodyCase.SET_ATTRIBUTES);
      assertThat(it.times).isSorted().doesNotHaveDuplicates();

      it.run(
          it.second,
          () ->
              assertThat(Convert.nanos(it.second.vfs().attributes(it.inode).getMtime()))
                  .isEqualTo(it.times.get(it.times.size() - 1)));
    });
  }

  @Test
  @Tag("long")
  void reservedSpaceIsFreed() {
    reserveHere();
    Patch.of("io.lockstep.replication.writes.Allocate", "file.beforeAllocation();", "")
        .assertCaughtBy(RepeatedTruncationTest::reserveHere);
  }

  private static void reserveHere() {
    play(it -> {
      assertThat(it.isSent()).isTrue();
      it.run(it.first, () -> reserve(it.first.vfs().files(), it.handle));
      assertThat(it.isSent()).isTrue();
      assertThat(it.isSent()).isFalse();
    });
  }

  @Test
  @Tag("long")
  void spaceThatAnotherMountHasReservedIsFreed() {
    reserveElsewhere();
    Patch.of(FILE_WRITES, "truncated = false;\n    trimmedSize = UNTRIMMED;", "truncated = false;")
        .assertCaughtBy(RepeatedTruncationTest::reserveElsewhere);
  }

  private static void reserveElsewhere() {
    play(it -> {
      assertThat(it.isSent()).isTrue();
      Files others = it.second.vfs().files();
      it.run(
          it.second,
          () -> reserve(others, others.open(BehindCase.ROOT, it.inode, OpenMode.READ_WRITE)));
      it.run(it.first, it::write);
      assertThat(it.isSent()).isTrue();
    });
  }

  @Test
  void setuidIsStillRemoved() {
    play(it -> {
      assertThat(it.isSent()).isTrue();
      AttributeChange setuid = new AttributeChange().mode(04755);
      it.run(it.first, () -> it.first.vfs().setAttributes(BehindCase.ROOT, it.inode, setuid));
      assertThat(it.isSent()).isTrue();
    });
  }

  private static void reserve(Files files, long handle) throws Outcome {
    files.allocate(
        handle, FILE_BYTES, 1 << 20, /* keepSize= */ true, /* punch= */ false, /* zero= */ false);
  }

  private static void play(Consumer<Stage> scene) {
    Stage it = new Stage();
    try {
      it.open();
      scene.accept(it);
    } finally {
      it.close();
    }
  }

  /** The first mount has a synced file open. */
  private static final class Stage extends BehindCase {
    final List<Long> times = new ArrayList<>();
    long handle;
    long inode;

    void open() {
      start(BehindRules.PRODUCTION);
      run(
          first,
          () -> {
            Files.Created made =
                first.vfs().files().create(ROOT, directory, name("f"), 0644, OpenMode.READ_WRITE);
            handle = made.handle();
            inode = made.attributes().getInode();
            write();
          });
    }

    void write() throws Outcome {
      first.vfs().files().write(handle, 0, ByteBuffer.allocate(FILE_BYTES), true);
    }

    void truncate() throws Outcome {
      Attributes after =
          first.vfs().setAttributes(ROOT, inode, handle, new AttributeChange().size(FILE_BYTES));
      times.add(Convert.nanos(after.getMtime()));
    }

    /** Truncates, and returns whether the members have heard of that. */
    boolean isSent() {
      sent.clear();
      run(first, this::truncate);
      return sent.containsKey(BodyCase.TRUNCATE_OBJECT);
    }
  }
}
