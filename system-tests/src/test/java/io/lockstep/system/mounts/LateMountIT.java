package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A line of fstab meets a cluster that is not there yet. */
@Tag("soak")
@Needs({ROOT, FUSE})
class LateMountIT extends ClusterCase {
  @Test
  void mountComesOnceWhenTheMasterDoesAndOnlyASnapshotStaysReadOnly() throws Exception {
    start("late", 1);
    Files.writeString(mounted(TestCluster.MOUNT).resolve("file"), "here");
    assertThat(cluster.ask("snapshot", "create", VOLUME, "then").exitCode()).isZero();
    script(
        Files.createDirectory(cluster.top().resolve("boot")),
        """
        helper=%s/tools/package/mount.lockstep source=%s:/%s options=bg,wait=1s,secret-file=%s master=%d
        export HOME=$PWD
        mkdir point
        if "$helper" "$source-unknown" point -o "$options"; then exit 1; fi
        trap 'kill -CONT $master; umount -i -l point' EXIT
        kill -STOP $master
        "$helper" "$source" point -o "ro,$options" 2>&1 | grep background
        "$helper" "$source" point -o "ro,$options"
        mkdir other
        "$helper" "$source" other -o "$options"
        "${helper%%/tools/*}/lockstep" umount other
        flock --nonblock other true
        test ! -e point/file
        kill -CONT $master
        timeout 180 sh -c 'until grep -s here point/file; do sleep 0.2; done'
        test "$(findmnt -n point | wc -l)" = 1
        if touch point/new; then exit 1; fi
        "$helper" "$source" point -o remount,rw
        echo written >point/new
        umount -i point
        "$helper" "$source@then" point -o "$options"
        if "$helper" "$source@then" point -o remount,rw; then exit 1; fi
        findmnt -O ro point
        """
            .formatted(
                TestCluster.launcher().getParent(),
                cluster.directory().masterAddress(),
                VOLUME,
                cluster.directory().secretFile(),
                cluster.process(TestCluster.MASTER).pid()));
  }
}
