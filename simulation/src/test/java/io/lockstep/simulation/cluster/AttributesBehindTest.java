package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.Timestamp;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes and reads overtake times and extended attributes that are written behind (P18). */
class AttributesBehindTest extends BehindCase {
  private static final Timestamp CHOSEN = Convert.timestamp(7);

  private long file;
  private long handle;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void laterWriteKeepsItsTime(boolean ofTheSameMount) {
    start(BehindRules.PRODUCTION);
    MountNode writer = ofTheSameMount ? first : second;
    run(first, () -> file = write("file").getInode());
    pass(1);
    run(writer, () -> handle = writer.vfs().files().open(ROOT, file, OpenMode.READ_WRITE));
    pass(15);
    run(
        first,
        () -> {
          for (int i = 0; i < 10; i++) {
            first.vfs().symlink(ROOT, directory, name("more" + i), name("target"));
          }
          first.vfs().lookup(directory, name("file"));
          first.vfs().statFilesystem();
          holding.add(BodyCase.APPLY_CHANGES);
          first.vfs().setAttributes(ROOT, file, new AttributeChange().atime(CHOSEN).mtime(CHOSEN));
        });
    sent.clear();
    run(writer, () -> Applications.write(writer, handle, "later"));
    pass(2);
    assertThat(held).isNotEmpty();
    assertThat(sent)
        .containsKey(BodyCase.REFRESH_INODES)
        .doesNotContainKey(BodyCase.SET_ATTRIBUTES);
    letGo();
    pass(15);
    Attributes[] shown = {null};
    run(second, () -> shown[0] = second.vfs().attributes(file));
    assertThat(shown[0].getAtime()).isEqualTo(CHOSEN);
    assertThat(shown[0].getMtime()).isNotEqualTo(CHOSEN);
  }

  @Test
  void otherMountReadsAQueuedExtendedAttribute() {
    start(BehindRules.PRODUCTION);
    run(
        first,
        () -> first.vfs().setXattr(ROOT, directory, name("user.a"), name("b"), false, false));
    assertThat(sent).doesNotContainKey(BodyCase.SET_XATTR);
    run(
        second,
        () -> assertThat(second.vfs().getXattr(directory, name("user.a"))).isEqualTo(name("b")));
  }

  @Test
  @Tag("long")
  void readThatPassesTheDelegationIsCaught() {
    Patch.of(
            "io.lockstep.metadata.server.names.Queries",
            "namespace.covering(state, request.getGetXattr().getInode())",
            "Set.of()")
        .assertCaughtBy(() -> alone(AttributesBehindTest::otherMountReadsAQueuedExtendedAttribute));
  }

  @Test
  void queueAnswersForExtendedAttributesOnlyIfItHasAll() {
    start(BehindRules.PRODUCTION);
    run(first, () -> createXattr("user.a"));
    run(first, () -> createXattr("user.b"));
    assertThat(sent).doesNotContainKeys(BodyCase.GET_XATTR, BodyCase.SET_XATTR);
    run(first, first.vfs()::statFilesystem);
    assertThat(outcome(first, () -> createXattr("user.a"))).isEqualTo(ErrorCode.EXISTS);
  }

  private void createXattr(String called) throws Outcome {
    first.vfs().setXattr(ROOT, directory, name(called), name("value"), true, false);
  }

  @Test
  @Tag("long")
  void queueThatAnswersForSentExtendedAttributesIsCaught() {
    Patch.of(
            "io.lockstep.fs.vfs.AttributesBehind",
            "queued.sizeBytes() == inode.getXattrBytes()",
            "true")
        .assertCaughtBy(
            () -> alone(AttributesBehindTest::queueAnswersForExtendedAttributesOnlyIfItHasAll));
  }

  private static void alone(Consumer<AttributesBehindTest> scene) {
    AttributesBehindTest test = new AttributesBehindTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }

  @Test
  @Tag("long")
  void timesThatReplaceThoseOfALaterWriteAreCaught() {
    Patch.of("io.lockstep.metadata.namespace.Inode", "known.isOlderThan(sizeToken())", "false")
        .assertCaughtBy(() -> alone(test -> test.laterWriteKeepsItsTime(false)));
  }
}
