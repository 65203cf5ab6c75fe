package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What programs, df and doctor see of a quota on a real mount. */
@Timeout(Await.TEST_SECONDS)
@SharedCluster
@Tag("long")
@Needs(FUSE)
class QuotaIT extends ClusterCase {
  private static final String LIMITED = "limited";

  private static final String FUNCTIONS =
      """
      refused() { "$@" 2>&1 | grep 'quota exceeded'; }
      put() { dd if=/dev/urandom bs=64K conv=notrunc "$@"; }
      kib() { du -k "$1" | cut -f1; }
      """;

  private static Path mount;

  @BeforeAll
  static void makeVolume() throws Exception {
    cluster.createVolume(LIMITED, 3);
    mount = cluster.mount("mount-limited", LIMITED);
  }

  @BeforeEach
  void emptyVolume() throws Exception {
    run("rm -rf ./*; sync -d .");
    assertThat(cluster.ask("volume", "set", LIMITED, "--quota=8MiB", "--max-files=none").exitCode())
        .isZero();
    // A file that was deleted without a quota may count until the master has collected it.
    Await.until(
        "the volume is empty", () -> script(mount, "df --output=used . | tail -1").equals("0"));
  }

  private static void run(String text) throws Exception {
    script(mount, FUNCTIONS + text);
  }

  @AfterAll
  static void removeVolume() throws Exception {
    cluster.stop("mount-limited");
    deleteVolume(LIMITED);
  }

  @Test
  void programsStopAtTheLimitsAndDeletingMakesRoom() throws Exception {

    assertThat(cluster.ask("volume", "set", LIMITED, "--quota=4MiB", "--max-files=20").out())
        .contains("0 of 20");

    run(
        """
        test $(df --output=size -k . | tail -1) = 4096
        put of=sparse seek=1000 count=1
        refused put of=big count=100
        test $(stat -c %s big) -le $((63 << 16))
        test $(stat -c %s big) -ge $((62 << 16))
        put of=big count=10
        refused put of=sparse count=20
        put of=sparse seek=1000 count=1
        python3 -c 'import mmap, os; m = mmap.mmap(os.open("sparse", os.O_RDWR), 0); m[2 << 20] = 107; m.flush()'
        dd if=sparse iflag=direct bs=4K skip=512 count=1 | grep -ac ^k
        refused fallocate -l 1M reserved
        refused touch {1..40}
        test $(ls | wc -l) = 20
        """);
    TestCluster.Said doctor = cluster.ask("doctor");
    assertThat(doctor.out()).as(doctor.err()).contains("the quota of volume limited", "20 of 20");

    assertThat(cluster.ask("snapshot", "create", LIMITED, "full").exitCode()).isZero();
    script(mount, "rm big; head -c 2M /dev/zero >next");
    assertThat(cluster.ask("volume", "set", LIMITED, "--quota=none").exitCode()).isZero();
    script(mount, "head -c 5M /dev/zero >>next");
  }

  /** In the gate, QuotaRoomTest shows this. */
  @Test
  @Tag("soak")
  void freedSpaceCanBeUsedAtOnce() throws Exception {
    run(
        """
        fits() { put of=new count=96; rm -rf ./*; }
        put of=old count=96; rm old; fits
        put of=old count=96; echo >tiny; mv tiny old; fits
        put of=old count=96; fallocate -p -l 5M old; test $(kib old) = 1024; fits
        put of=old count=96; : >old; fits
        put of=old count=96 seek=1000; truncate -s $((1001 << 16)) old; test $(kib old) = 64; fits
        mkdir old; head -c 6M /dev/zero | split -b 256K - old/; sync -d old/*; rm -r old; fits
        { rm old; put count=96 >&3; refused put of=new count=96; } 3>old; fits
        """);
  }

  /** The image has more holes than a member counts in a post-op. */
  @Test
  @Tag("soak")
  void overwritingASparseImageAddsNothing() throws Exception {
    String overwrite =
        """
        python3 -c 'if True:
          import os
          image = os.open("image", os.O_RDWR | os.O_CREAT)
          for block in range(1536):
            os.pwrite(image, b"x" * 4096, block << 16)
            assert block % 100 or block * 8 < os.fstat(image).st_blocks <= 1536 * 8'
        put of=image bs=4K count=1 oflag=direct
        test $(kib image) = 6144
        put of=rest count=32
        refused put of=more count=1
        test $(df --output=used -k . | tail -1) = 8192
        rm rest
        """;
    run(overwrite + overwrite);
    assertThat(cluster.ask("snapshot", "create", LIMITED, "image").exitCode()).isZero();
    run(overwrite);
  }

  /** In the gate, QuotaRoomTest shows this. */
  @Test
  @Tag("soak")
  void fallocateReservesInTheQuota() throws Exception {
    run(
        """
        refused fallocate -l 1G huge
        fallocate -l 3M journal
        touch log zeroed
        fallocate -n -l 2M log
        fallocate -z -l 1M zeroed
        refused fallocate -l 3M third
        refused put of=rest count=100
        fallocate -l 3M journal
        put of=journal count=48
        put of=log count=16 oflag=append
        put of=zeroed count=16
        test "$(kib journal) $(kib log) $(kib rest)" = "3072 2048 2048"
        truncate -s 1M log
        fallocate -p -l 1M journal
        fallocate -l 2M third
        refused put of=journal count=1
        """);
  }
}
