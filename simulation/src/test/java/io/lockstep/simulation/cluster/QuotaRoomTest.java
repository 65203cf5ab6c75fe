package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.QuotaRules;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what a quota grants to two mounts. One file fits, and two do not. */
class QuotaRoomTest extends ReadersCase {
  private static final int FILE_BYTES = 5 << 18;

  private interface Change {
    void run(Files files, long handle) throws Outcome;
  }

  private void start(QuotaRules rules) {
    startUnlimited(rules);
    limit();
    pass(2);
  }

  private void startUnlimited(QuotaRules rules) {
    start(
        new CoherenceRules() {
          @Override
          public QuotaRules quota() {
            return rules;
          }
        });
  }

  private void limit() {
    ConfigureVolume.Builder limit =
        ConfigureVolume.newBuilder()
            .setName("volume")
            .setOptions(VolumeOptions.newBuilder().setQuotaBytes(2 << 20));
    cluster.ask(
        cluster.masters().leaderAddress(),
        Request.newBuilder().setConfigureVolume(limit).build(),
        TimeUnit.MINUTES.toNanos(1),
        reply -> {});
  }

  private boolean isGranted(MountNode mount, String name, Change change) {
    Files files = mount.vfs().files();
    return on(
        mount,
        () -> {
          long handle =
              files.create(ROOT, root, BehindCase.name(name), 0644, OpenMode.READ_WRITE).handle();
          try {
            change.run(files, handle);
            files.flush(handle);
            return true;
          } catch (Outcome e) {
            assertThat(e.code()).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
            return false;
          } finally {
            files.release(handle);
          }
        });
  }

  private boolean fits(MountNode mount, String name) {
    ByteBuffer bytes = StandardCharsets.US_ASCII.encode("x".repeat(FILE_BYTES));
    return isGranted(mount, name, (files, handle) -> files.write(handle, 0, bytes, false));
  }

  private boolean fitsAfterRemoval(MountNode remover, MountNode next) {
    assertThat(fits(writer, "old")).isTrue();
    remove(remover, "old");
    return fits(next, "new");
  }

  private void remove(MountNode mount, String name) {
    on(
        mount,
        () -> {
          mount.vfs().lookup(root, BehindCase.name(name));
          mount.vfs().unlink(ROOT, root, BehindCase.name(name));
          return name;
        });
  }

  @Test
  void eachMountCanUseWhatEitherHasFreed() {
    start(QuotaRules.PRODUCTION);
    for (MountNode remover : cluster.mounts()) {
      for (MountNode next : cluster.mounts()) {
        assertThat(fitsAfterRemoval(remover, next)).isTrue();
        pass(3);
        assertThat(fits(writer, "second")).isFalse();
        remove(remover, "new");
      }
    }
  }

  @Test
  void fileThatWasRemovedJustBeforeTheQuotaLeavesItsRoom() {
    startUnlimited(QuotaRules.PRODUCTION);
    assertThat(fits(writer, "old")).isTrue();
    remove(writer, "old");
    limit();
    pass(0.2);
    assertThat(fits(writer, "new")).isTrue();
    assertThat(fits(writer, "second")).isFalse();
  }

  @Test
  void refusingBeforeTheMasterHasAllSizesIsCaught() {
    start(
        new QuotaRules() {
          @Override
          public boolean reportsBeforeRefusing() {
            return false;
          }
        });
    assertThat(fitsAfterRemoval(writer, writer)).isFalse();
  }

  @Test
  void keepingQuietAboutClosedFilesIsCaught() {
    start(
        new QuotaRules() {
          @Override
          public boolean reportsClosedFiles() {
            return false;
          }
        });
    assertThat(fitsAfterRemoval(writer, writer)).isFalse();
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void fallocateKeepsItsRoomFromOthers(boolean mutant) {
    start(
        !mutant
            ? QuotaRules.PRODUCTION
            : new QuotaRules() {
              @Override
              public boolean reserves() {
                return false;
              }
            });
    reserve();
    assertThat(fits(reader, "other")).isEqualTo(mutant);
  }

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void writingCountedBlocksAddsNothing(boolean mutant) {
    start(
        !mutant
            ? QuotaRules.PRODUCTION
            : new QuotaRules() {
              @Override
              public long charged(long estimated, long vacant) {
                return estimated;
              }
            });
    reserve();
    assertThat(fits(reader, "reserved")).isEqualTo(!mutant);
  }

  private void reserve() {
    Change behindTheEnd =
        (files, handle) -> files.allocate(handle, 0, FILE_BYTES, true, false, false);
    assertThat(isGranted(writer, "reserved", behindTheEnd)).isTrue();
    pass(3);
  }
}
