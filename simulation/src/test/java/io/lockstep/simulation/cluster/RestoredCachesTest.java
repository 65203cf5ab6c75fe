package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Vfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A mount looks at a restored volume before its daemon is back. */
class RestoredCachesTest {
  @Test
  void mountSeesWhatIsFoundLater() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      long backup = it.cluster.masters().appliedIndex();
      it.first.run(file -> file.append("new").fsync());
      it.pass(15);
      it.cutPower();
      it.restore(backup);
      it.first.start(RestoredCachesTest::lookUp);
      assertThat(it.first.await()).isEqualTo(ErrorCode.NOT_FOUND);
      it.restorePower();
      it.pass(5);
      it.first.run(RestoredCachesTest::lookUp);
    }
  }

  @Test
  @Tag("long")
  void comparisonWithoutARecallIsCaught() {
    Patch.of("io.lockstep.metadata.server.sets.RestoredObjects", "recallNames(adopt);", "")
        .assertCaughtBy(() -> new RestoredCachesTest().mountSeesWhatIsFoundLater());
  }

  private static void lookUp(SizeCase.Program file) throws Outcome {
    Vfs vfs = file.mount.vfs();
    vfs.lookup(vfs.options().root(), ByteString.copyFromUtf8("lost+found"));
  }
}
