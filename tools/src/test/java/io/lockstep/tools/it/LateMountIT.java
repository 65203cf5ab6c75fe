package io.lockstep.tools.it;

import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A line of fstab meets a cluster that is not there yet. */
@Tag("long")
class LateMountIT extends ClusterCase {
  @Test
  void mountComesOnceWhenTheMasterDoesAndStaysReadOnly() throws Exception {
    start("late", 1);
    Files.writeString(mounted(TestCluster.MOUNT).resolve("file"), "here");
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
        test ! -e point/file
        kill -CONT $master
        timeout 60 sh -c 'until grep -s here point/file; do sleep 0.2; done'
        test "$(findmnt -n point | wc -l)" = 1
        if "$helper" "$source" point -o remount,rw; then exit 1; fi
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
