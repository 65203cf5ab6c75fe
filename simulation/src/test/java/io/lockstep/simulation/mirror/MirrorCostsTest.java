package io.lockstep.simulation.mirror;

import static io.lockstep.simulation.mirror.MirrorStage.MIB;
import static io.lockstep.simulation.mirror.MirrorStage.SECOND_NS;
import static io.lockstep.simulation.work.Application.CALLER;
import static io.lockstep.simulation.work.Application.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.wire.message.MirrorOrder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What rounds send over a slow link, and how well they use it. All times are virtual. */
@Tag("long")
class MirrorCostsTest {
  private final MirrorStage stage = new MirrorStage(1, 2, 0);
  private final TwoSites sites = stage.sites;

  @AfterEach
  void close() {
    stage.close();
  }

  private SlowLink firstCopy(long bytesPerSecond) {
    SlowLink link = new SlowLink(stage);
    sites.follow(bytesPerSecond);
    sites.judge();
    return link;
  }

  private SlowLink round() {
    SlowLink link = new SlowLink(stage);
    sites.complete(MirrorOrder.Kind.ROUND);
    stage.tap = MirrorStage.NONE;
    sites.judge();
    return link;
  }

  @Test
  @Tag("soak")
  void largeFileFillsTheLinkWithAShortQueue() {
    stage.write("image", 0, 32 * MIB);
    SlowLink link = firstCopy(0);
    System.out.println(link.bytesPerSecond(32 * MIB) + " bytes/s, queue ns " + link.queueNsMax);
    assertThat(link.bytesPerSecond(32 * MIB)).isGreaterThan(SlowLink.BYTES_PER_SECOND * 8 / 10);
    assertThat(link.queueNsMax).isLessThan(3 * SECOND_NS / 2);
    assertThat(link.sizeBytes).isLessThan(33L * MIB);
  }

  @Test
  @Tag("soak")
  void smallFilesTravelSideBySideAndOnce() {
    stage.fill("tree", 600, 16 << 10);
    SlowLink link = firstCopy(0);
    System.out.println(link.bytesPerSecond(600 << 14) + " bytes/s, calls " + link.callsMax);
    assertThat(link.callsMax).isGreaterThanOrEqualTo(32);
    assertThat(link.bytesPerSecond(600 << 14)).isGreaterThan(SlowLink.BYTES_PER_SECOND * 6 / 10);
    assertThat(link.sizeBytes).isLessThan(600L * 18_000);
  }

  @Test
  void rateIsKept() {
    stage.write("image", 0, 4 * MIB);
    assertThat(firstCopy(200_000).bytesPerSecond(4 * MIB)).isBetween(170_000L, 210_000L);
  }

  @Test
  void unchangedAndMovedTreesCostNothing() {
    stage.fill("small", 2, 0);
    firstCopy(0);
    int few = round().messages;
    stage.fill("large", 300, 0);
    round();
    // One report may fall into the round.
    assertThat(round().messages).isLessThanOrEqualTo(few + 1);
    sites.run(
        sites.source(),
        vfs -> {
          long root = vfs.options().root();
          long made = vfs.makeDirectory(CALLER, root, bytes("new"), 0755).getInode();
          vfs.rename(CALLER, root, bytes("large"), made, bytes("moved"));
        });
    assertThat(round().sizeBytes).isLessThan(8_000);
  }

  @Test
  void imageThatARevertHasRenumberedCostsOnlyItsChanges() {
    long before = stage.write("image", 0, 2 * MIB);
    sites.snapshotSource("before");
    stage.write("image", MIB, Limits.BLOCK_BYTES);
    firstCopy(0);
    sites.revertSource("before");
    assertThat(stage.write("image", 0, 1)).isNotEqualTo(before);
    assertThat(round().sizeBytes).isLessThan(40_000);
  }

  @Test
  @Tag("soak")
  void oneBlockOfAnImageCostsOneBlockAlsoOnTheWayBack() {
    stage.write("image", 0, 8 * MIB);
    firstCopy(0);
    stage.write("image", MIB, Limits.BLOCK_BYTES);
    assertThat(round().sizeBytes).isLessThan(20_000);

    // The promotion takes back a part of a round, and so renumbers the image.
    stage.write("image", 2 * MIB, 6 * MIB);
    new SlowLink(stage);
    sites.order(MirrorOrder.Kind.ROUND);
    stage.sleep(2);
    assertThat(sites.row().getRecord().hasRound()).isTrue();
    sites.promote(true);
    stage.tap = MirrorStage.NONE;
    sites.run(sites.mirror(), vfs -> MirrorStage.write(vfs, vfs.options().root(), "image", 0, 9));
    SlowLink back = new SlowLink(stage);
    sites.turnAround();
    sites.catchUp();
    assertThat(back.sizeBytes).isLessThan(40_000);
  }
}
