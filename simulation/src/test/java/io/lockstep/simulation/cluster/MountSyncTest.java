package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An fsync of the mount's root makes all its writes durable, and reports a loss once. */
class MountSyncTest {
  @Test
  void closedFileSurvivesAPowerCut() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.run(() -> c.files().release(c.handle));
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.OK);
      c.cutPower();
      c.startAll();
      assertThat(c.mount.losses()).isZero();
      c.assertReads("first");
    }
  }

  @Test
  void bufferedBytesSurviveAPowerCut() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.OK);
      c.run(() -> {
        c.files().write(c.handle, 5, ByteBuffer.wrap(new byte[] {'!'}), false);
        c.mount.vfs().syncFilesystem();
        c.mount.host().pause(1_000_000_000);
      });
      c.cutPower();
      c.mount.host().crash();
      c.startAll();
      c.mount.start();
      c.cluster.await("the mount", 20, c.mount::isMounted);
      c.assertReads("first!");
    }
  }

  @Test
  void commitWaitsForNothing() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      long[] tookNs = new long[1];
      c.run(() -> {
        c.files().fsync(c.handle, false);
        long startNs = c.cluster.time().nowNs();
        c.mount.vfs().fsyncDirectory(c.mount.vfs().options().root());
        tookNs[0] = c.cluster.time().nowNs() - startNs;
      });
      assertThat(tookNs[0]).isZero();
    }
  }

  @Test
  void syncEndsBesideAWriter() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.storage(0).disk().syncNs(50_000_000);
      Applications writer =
          c.begin(() -> {
            for (int i = 0; i < 2000; i++) {
              c.files().write(c.handle, i % 10, ByteBuffer.allocate(1), false);
              c.mount.fibers().sleep(1_000_000);
            }
          });
      c.passMs(10);
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.OK);
      assertThat(writer.codes()).isEmpty();
    }
  }

  @Test
  void lossOfAClosedFileIsReportedOnce() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.run(() -> c.files().release(c.handle));
      c.cutPower();
      c.startAll();
      c.passMs(5000);
      assertThat(c.outcome(c.mount.vfs()::syncFilesystem)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void lossOfAForgottenFileIsReportedOnce() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.run(() -> c.files().release(c.handle));
      c.cutPower();
      c.mount.host().pause(12_000_000_000L);
      c.passMs(45_000);
      c.startAll();
      assertThat(c.mount.losses()).isOne();
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void badFileFailsOneSync() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.storage(0).disk().failObjectSyncs(1);
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(c.syncRoot()).isEqualTo(ErrorCode.OK);
      assertThat(c.fsync()).isNotEqualTo(ErrorCode.OK);
    }
  }

  @Test
  @Tag("long")
  void skippingSentWritesIsCaught() {
    Patch.of(
            "io.lockstep.replication.writes.WrittenFiles",
            "hasUnsent(file) || file.unsyncedEpoch() != 0",
            "hasUnsent(file)")
        .assertCaughtBy(() -> new MountSyncTest().closedFileSurvivesAPowerCut());
  }

  @Test
  @Tag("long")
  void forgettingAnUnsyncedFileIsCaught() {
    Patch.of(
            "io.lockstep.replication.client.FileTable",
            "entry.content.unsyncedEpoch() != 0",
            "false")
        .assertCaughtBy(() -> new MountSyncTest().lossOfAForgottenFileIsReportedOnce());
  }

  @Test
  @Tag("long")
  void failingForEverIsCaught() {
    Patch.of("io.lockstep.fs.vfs.MountSync", "losses > known", "losses > 0")
        .assertCaughtBy(() -> new MountSyncTest().lossOfAClosedFileIsReportedOnce());
  }
}
