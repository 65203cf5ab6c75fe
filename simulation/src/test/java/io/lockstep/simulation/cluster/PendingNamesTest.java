package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.sets.ControllerRules;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A rename waits for a mount that hears no recall, while a third mount looks for the file (P14).
 */
class PendingNamesTest extends ReadersCase {
  private static final ByteString OLD = BehindCase.name("old");
  private static final ByteString NEW = BehindCase.name("new");

  /** How the third mount learns of the rename. */
  enum Sight {
    NEW_NAME,
    OLD_NAME,
    LISTING,
    REFUSAL
  }

  private MountNode third;

  @ParameterizedTest
  @EnumSource
  void noMountMissesWhatAnotherHasSeen(Sight sight) {
    beginRename(ControllerRules.PRODUCTION);
    assertThat(on(third, () -> seesRename(sight))).isTrue();
    assertThat(on(reader, () -> finds(reader, NEW))).isTrue();
  }

  @ParameterizedTest
  @EnumSource
  void masterThatAnswersAtOnceIsCaught(Sight sight) {
    beginRename(
        new ControllerRules() {
          @Override
          public boolean withholdsNames() {
            return false;
          }
        });
    assertThat(on(third, () -> seesRename(sight))).isTrue();
    assertThat(on(reader, () -> finds(reader, NEW))).isFalse();
  }

  @Test
  void otherNamesDoNotWait() {
    beginRename(ControllerRules.PRODUCTION);
    assertThat(on(third, () -> finds(third, BehindCase.name("other")))).isFalse();
    assertThat(on(reader, () -> finds(reader, NEW))).as("the recall has arrived").isFalse();
  }

  private void beginRename(ControllerRules rules) {
    cluster =
        new Cluster(
            1, 3, 3, Variants.production().with(rules).withPushes(push -> arrives.test(push)));
    cluster.start();
    applications = new Applications(cluster);
    reader = cluster.mounts().get(0);
    writer = cluster.mounts().get(1);
    third = cluster.mounts().get(2);
    root = reader.vfs().options().root();
    write(writer, root, "old", "");
    pass(8);
    assertThat(on(reader, () -> finds(reader, NEW))).isFalse();

    long deafUntilNs = cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(5);
    arrives = push -> !push.hasRecallNames() || cluster.time().nowNs() > deafUntilNs;
    applications.on(writer, () -> writer.vfs().rename(ROOT, root, OLD, root, NEW));
    pass(0.2);
  }

  private boolean seesRename(Sight sight) throws Outcome {
    Vfs vfs = third.vfs();
    return switch (sight) {
      case NEW_NAME -> finds(third, NEW);
      case OLD_NAME -> !finds(third, OLD);
      case REFUSAL -> code(() -> vfs.makeDirectory(ROOT, root, NEW, 0755)) == ErrorCode.EXISTS;
      case LISTING -> {
        List<ByteString> names = new ArrayList<>();
        vfs.directories()
            .read(
                vfs.directories().open(root),
                0,
                false,
                (name, inode, type, next, attributes) -> names.add(name));
        yield names.contains(NEW);
      }
    };
  }

  private boolean finds(MountNode mount, ByteString name) {
    ErrorCode code = code(() -> mount.vfs().lookup(root, name));
    assertThat(code).isIn(ErrorCode.OK, ErrorCode.NOT_FOUND);
    return code.isOk();
  }

  private static ErrorCode code(Call<?> call) {
    try {
      call.run();
      return ErrorCode.OK;
    } catch (Outcome e) {
      return e.code();
    }
  }
}
