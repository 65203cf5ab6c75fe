package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Request;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Extended attributes count in the quota (P47). */
class XattrQuotaTest {
  /** Of "user.a" and its like, with the final NUL. */
  private static final int NAME_BYTES = 7;

  private final LoggedVolume volume = new LoggedVolume();

  private void limit(int level, long quotaBytes) {
    volume.raise(level);
    LogOperation.Builder change = LoggedVolume.entry();
    change
        .getConfigureVolumeBuilder()
        .setName(LoggedVolume.NAME)
        .getOptionsBuilder()
        .setQuotaBytes(quotaBytes);
    Tree.ok(volume.log(change));
  }

  private ErrorCode set(long inode, String name, int bytes) {
    Request.Builder request = Request.newBuilder();
    request
        .getSetXattrBuilder()
        .setInode(inode)
        .setName(Tree.bytes("user." + name))
        .setValue(ByteString.copyFrom(new byte[bytes - NAME_BYTES]));
    return Replies.code(volume.mutate(request));
  }

  private ErrorCode remove(long inode, String name) {
    Request.Builder request = Request.newBuilder();
    request.getRemoveXattrBuilder().setInode(inode).setName(Tree.bytes("user." + name));
    return Replies.code(volume.mutate(request));
  }

  private long charged() {
    return volume.read(state -> volume.namespace.charged(state, volume.id)).bytes();
  }

  @Test
  void attributesFillTheQuotaToTheByte() {
    limit(FeatureLevel.SIXTH, 5000);
    long file = volume.file("file", 1000);
    assertThat(set(file, "a", 3000)).isEqualTo(ErrorCode.OK);
    assertThat(set(volume.root, "a", 1001)).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    assertThat(set(volume.root, "a", 1000)).isEqualTo(ErrorCode.OK);
    assertThat(charged()).isEqualTo(5000);
    assertThat(set(file, "a", 3001)).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    assertThat(set(file + 1, "a", 3001)).isEqualTo(ErrorCode.NOT_FOUND);

    volume.remove(volume.root, "file", false);
    assertThat(charged()).as("before the reaper comes").isEqualTo(1000);
    volume.audit();
    assertThat(charged()).isEqualTo(1000);
  }

  @Test
  void aboveTheQuotaAttributesCanBeReplacedShrunkAndRemoved() {
    limit(FeatureLevel.SIXTH, 5000);
    set(volume.root, "a", 3000);
    limit(FeatureLevel.SIXTH, 100);

    assertThat(set(volume.root, "a", 3000)).isEqualTo(ErrorCode.OK);
    assertThat(set(volume.root, "a", 2000)).isEqualTo(ErrorCode.OK);
    assertThat(charged()).isEqualTo(2000);
    assertThat(remove(volume.root, "a")).isEqualTo(ErrorCode.OK);
    assertThat(charged()).isZero();
  }

  @Test
  void attributesFromBeforeTheUpgradeCountOnceOneIsSet() {
    limit(FeatureLevel.FIFTH, 5000);
    for (String name : List.of("a", "b", "c")) {
      assertThat(set(volume.root, name, 4000)).isEqualTo(ErrorCode.OK);
    }
    volume.raise(FeatureLevel.SIXTH);
    assertThat(charged()).isZero();
    assertThat(set(volume.root, "d", 10)).isEqualTo(ErrorCode.QUOTA_EXCEEDED);

    assertThat(remove(volume.root, "c")).isEqualTo(ErrorCode.OK);
    assertThat(set(volume.root, "b", 500)).isEqualTo(ErrorCode.OK);
    assertThat(charged()).isZero();
    assertThat(set(volume.root, "d", 10)).isEqualTo(ErrorCode.OK);
    assertThat(charged()).isEqualTo(4510);
    volume.audit();
  }

  @Test
  void snapshotKeepsAttributesForFreeUntilARevertBringsThemBack() {
    limit(FeatureLevel.SIXTH, 5000);
    set(volume.file("file", 100), "a", 2000);
    set(volume.create(volume.root, "directory", FileType.DIRECTORY), "a", 300);
    volume.snapshot("s");
    volume.remove(volume.root, "file", false);
    volume.remove(volume.root, "directory", true);
    set(volume.root, "a", 40);
    volume.audit();
    assertThat(charged()).isEqualTo(40);

    volume.revert("s", 1);
    List<FileCopy> copies = List.of();
    while (volume.isReverting()) {
      copies = volume.advance(volume.step(10).addAllWhole(copies));
    }
    volume.audit();
    assertThat(charged()).isEqualTo(2400);
  }

  @Test
  void randomChangesAreChargedAndRefusedAsInAModel() {
    long seed = Long.getLong("seed", 42);
    System.out.println("XattrQuotaTest seed " + seed);
    Random random = new Random(seed);
    limit(FeatureLevel.SIXTH, 5000);
    Map<String, Long> files = new HashMap<>();
    Map<String, Integer> model = new HashMap<>();
    int refused = 0;
    for (int i = 0; i < 2000; i++) {
      String file = "f" + random.nextInt(5);
      String name = random.nextBoolean() ? "a" : "b";
      long inode = files.computeIfAbsent(file, absent -> volume.file(absent, 100));
      int dice = random.nextInt(100);
      if (dice < 70) {
        int bytes = NAME_BYTES + random.nextInt(1500);
        int more = bytes - model.getOrDefault(file + name, 0);
        boolean fits = more <= 0 || charged() + more <= 5000;
        assertThat(set(inode, name, bytes))
            .isEqualTo(fits ? ErrorCode.OK : ErrorCode.QUOTA_EXCEEDED);
        model.merge(file + name, fits ? more : 0, Integer::sum);
        refused += fits ? 0 : 1;
      } else if (dice < 80) {
        remove(inode, name);
        model.remove(file + name);
      } else if (dice < 90) {
        volume.remove(volume.root, file, false);
        files.remove(file);
        model.keySet().removeIf(key -> key.startsWith(file));
      } else if (dice < 91) {
        volume.snapshot("s" + i);
      } else {
        volume.audit();
      }
      assertThat(charged())
          .as("after change %d", i)
          .isEqualTo(100L * files.size() + model.values().stream().mapToLong(each -> each).sum());
    }
    assertThat(refused).isPositive();
  }

  @Test
  @Tag("long")
  void freeAttributesAreCaught() {
    Patch.of("io.lockstep.metadata.namespace.Xattrs", "inode.chargeXattrs();", "")
        .assertCaughtBy(() -> new XattrQuotaTest().attributesFillTheQuotaToTheByte());
  }
}
