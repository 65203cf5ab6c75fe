package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ReturnStage.ROOT;
import static io.lockstep.simulation.cluster.ReturnStage.begin;
import static io.lockstep.simulation.cluster.ReturnStage.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The ctime that a program has seen after a chmod stays until the next change (P27). */
class ChmodTimeTest {
  @Test
  @Tag("long")
  void queuedChmodLeavesTheCtimeOfALaterWrite() {
    reportOvertakesAChmod();
    Patch bug =
        Patch.of(
            "io.lockstep.metadata.catalogue.DelegationOperations",
            "Math.max(change.",
            "Math.min(change.");
    assertThat(bug.assertCaughtBy(ChmodTimeTest::reportOvertakesAChmod))
        .contains("the ctime on the other mount");
  }

  private static void reportOvertakesAChmod() {
    try (ReturnStage it = new ReturnStage() {}) {
      long handle = it.open(it.away, "file");
      it.getDelegation();
      long inode = stat(it, it.away).getInode();
      it.run(it.away, () -> Applications.write(it.away, handle, "old"));
      it.ignored = Request::hasApplyChanges;
      it.run(
          it.away,
          () -> it.away.vfs().setAttributes(ROOT, inode, new AttributeChange().mode(0600)));
      it.run(it.away, () -> Applications.write(it.away, handle, "newer"));
      Attributes seen = stat(it, it.away);
      it.cluster.await("the report", 8, () -> logged(it, inode).getSize() == 5);
      assertThat(logged(it, inode).getMode()).isEqualTo(0644);
      it.ignored = request -> false;

      Attributes later = stat(it, it.other);
      assertThat(later.getMode()).isEqualTo(0600);
      assertThat(later.getCtime()).as("the ctime on the other mount").isEqualTo(seen.getCtime());
    }
  }

  @Test
  @Tag("long")
  void withNamesSyncEvenTheCtimeOfAChmodOutlivesItsMount() {
    dieAfterAChmodToTheSameMode();
    Patch bug =
        Patch.of(
            "io.lockstep.fs.vfs.AttributeCalls", "names.queue() != null && change.", "change.");
    assertThat(bug.assertCaughtBy(ChmodTimeTest::dieAfterAChmodToTheSameMode))
        .contains("the ctime on the other mount");
  }

  private static void dieAfterAChmodToTheSameMode() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production().withNamesSync())) {
      it.first.run(file -> file.append("old").fsync());
      it.pass(0.05);
      // The mount needs the cached attributes to see that the mode stays.
      it.first.run(
          file -> file.mount.vfs().lookup(file.mount.vfs().options().root(), Applications.NAME));
      it.first.run(file -> file.set(new AttributeChange().mode(0644)));
      long seenNs = Convert.nanos(it.first.stat().getCtime());
      it.first.mount.host().crash();
      it.pass(12);

      assertThat(Convert.nanos(it.second.stat().getCtime()))
          .as("the ctime on the other mount")
          .isGreaterThanOrEqualTo(seenNs);
    }
  }

  private static Attributes stat(ReturnStage it, MountNode mount) {
    return it.end(begin(mount, () -> mount.vfs().lookup(it.root, name("file"))));
  }

  private static Attributes logged(ReturnStage it, long inode) {
    return it.cluster.masters().read(state -> new Namespace().attributes(state, inode));
  }
}
