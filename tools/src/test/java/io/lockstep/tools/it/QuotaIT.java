package io.lockstep.tools.it;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What programs, df and doctor see of a quota on a real mount. */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
@SharedCluster
class QuotaIT extends ClusterCase {
  private static final String LIMITED = "limited";

  @AfterEach
  void removeVolume() throws Exception {
    cluster.stop("mount-limited");
    deleteVolume(LIMITED);
  }

  @Test
  void programsStopAtTheLimitsAndDeletingMakesRoom() throws Exception {
    cluster.createVolume(LIMITED, 3);
    Path mount = cluster.mount("mount-limited", LIMITED);
    assertThat(cluster.ask("volume", "set", LIMITED, "--quota=4MiB", "--max-files=20").out())
        .contains("0 of 20");

    script(
        mount,
        """
        refused() { "$@" 2>&1 | grep 'quota exceeded'; }
        put() { dd if=/dev/urandom bs=64K conv=notrunc "$@"; }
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
}
