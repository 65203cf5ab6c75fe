package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class KernelOptionsTest {
  private static final MountOptions PLAIN =
      MountOptions.at(Path.of("/point")).withAllowOther(false);

  private static KernelOptions with(String... words) {
    return new KernelOptions(PLAIN.withKernelOptions(List.of(words)));
  }

  @Test
  void setuidAndDevicesAreOffUnlessAskedFor() {
    assertThat(with().flags()).isEqualTo(0x6);
    assertThat(with("noatime").flags()).isEqualTo(0x406);
    assertThat(with("suid", "dev", "atime").flags()).isZero();
  }

  @Test
  void laterOfTwoOppositesCountsAndOnlyTheResultIsPassedOn() {
    KernelOptions options = with("noexec", "exec", "suid", "nosuid", "atime", "sync", "dirsync");
    assertThat(options.flags()).isEqualTo(0x96);
    assertThat(options.forFusermount())
        .isEqualTo(
            "nosuid,nodev,sync,dirsync,default_permissions,fsname=lockstep,subtype=lockstep");
  }

  @Test
  void contextReachesTheKernelInItsQuotes() {
    assertThat(with("context=\"u:r:t:s0:c1,c2\"").text(9, -2, 7))
        .isEqualTo(
            "default_permissions,context=\"u:r:t:s0:c1,c2\","
                + "fd=9,rootmode=40000,user_id=4294967294,group_id=7");
  }

  @Test
  void sourceIsEscapedForFusermount() {
    assertThat(new KernelOptions(PLAIN.withSource("a,b:/v/c\\d")).forFusermount())
        .contains(",fsname=a\\,b:/v/c\\\\d,");
  }
}
