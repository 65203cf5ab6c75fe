package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.behind.BehindRules;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a cluster whose disks run out of inodes while a mount makes small files. */
class NoInodesTest extends BehindCase {
  private static final int RESERVE = 64;

  @ParameterizedTest
  @CsvSource({"30, 30, 30", "29, 30, 31", "30, 30, 500"})
  @Tag("long")
  void closedFilesKeepTheirBytesAndDeletingHelps(int one, int two, int three) {
    start(BehindRules.PRODUCTION);
    // The first automatic backup takes inodes, too.
    pass(4);
    leaveInodes(RESERVE + one, RESERVE + two, RESERVE + three);
    pass(4);
    assertFreeInodes(one);

    int closed = 0;
    while (closed < 100 && tryWrite("f" + closed).isOk()) {
      closed++;
    }
    assertThat(closed).isEqualTo(two);
    assertThat(applications.codes()).endsWith(ErrorCode.NO_SPACE);
    restartMaster();
    pass(15);
    assertFreeInodes(0);
    assertThat(outcome(first, () -> Applications.open(first))).isEqualTo(ErrorCode.NO_SPACE);

    for (int i = 0; i < closed; i++) {
      String file = "f" + i;
      run(second, () -> assertThat(read(second, file)).isEqualTo(file));
      run(second, () -> second.vfs().unlink(ROOT, directory, name(file)));
    }
    assertRecovers();
  }

  @Test
  void inodesThatVanishAfterTheCheckStopNoObject() {
    start(BehindRules.PRODUCTION);
    pass(4);
    run(first, () -> write("old"));
    pass(4);
    cluster.storages().forEach(node -> node.disk().fillInodesAfter(0));
    assertThat(tryWrite("refused")).isEqualTo(ErrorCode.NO_SPACE);
    restartMaster();
    pass(15);
    run(second, () -> assertThat(read(second, "old")).isEqualTo("old"));
    run(second, () -> assertThat(read(second, "refused")).isEmpty());

    cluster.storages().forEach(node -> node.disk().makeRoom());
    assertRecovers();
  }

  private void leaveInodes(int... counts) {
    for (int i = 0; i < counts.length; i++) {
      cluster.storages().get(i).disk().leaveInodes(counts[i]);
    }
  }

  private ErrorCode tryWrite(String file) {
    return outcome(first, () -> write(file));
  }

  private void assertFreeInodes(long count) {
    run(first, () -> assertThat(first.vfs().statFilesystem().getInodesFree()).isEqualTo(count));
  }

  private void assertRecovers() {
    cluster.await(
        "all members to be in step", 90, () -> cluster.masters().config().readers().size() == 3);
    pass(10);
    run(first, () -> write("new"));
    run(second, () -> assertThat(read(second, "new")).isEqualTo("new"));
  }
}
