package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.core.Await;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessRecords;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The disks of a cluster, which can lose power all at once:
 *
 * <pre>
 *   TOP/host.img            XFS, which clones files
 *   TOP/host/disks.img      one file with a part for each daemon
 *   TOP/ROLE                ext4 on its part: the data of that daemon
 * </pre>
 *
 * <p>A copy by reflink is one call on one file, so it holds all disks at one instant. What the
 * daemons' filesystems had flushed is in it, and what lay dirty in memory is not.
 *
 * <p>Confined to its test.
 */
public final class PowerDisks implements Closeable {
  private final Path host;
  private final Path disks;
  private final ClusterDirectory directory;
  private final List<String> roles;
  private final long partBytes;
  private int cuts;

  /** Creates and mounts the disks. */
  public PowerDisks(ClusterDirectory directory, List<String> roles, long partBytes)
      throws IOException {
    this.partBytes = partBytes;
    this.directory = directory;
    this.roles = List.copyOf(roles);
    this.host = directory.top().resolve("host");
    this.disks = host.resolve("disks.img");
    ProcessRecords records = directory.records();
    for (String role : roles) {
      records.mounting(directory.data(role));
      Files.createDirectories(directory.data(role));
    }
    // They are unmounted in this order: the parts before the filesystem that holds them.
    records.mounting(host);
    Files.createDirectories(host);
    TestCluster.shell(
        "truncate -s $2 \"$1.img\"; mkfs.xfs -q -m reflink=1 \"$1.img\";"
            + " mount -o loop \"$1.img\" \"$1\"; truncate -s $3 \"$1/disks.img\"",
        host,
        2 * partBytes * roles.size(),
        partBytes * roles.size());
    for (int i = 0; i < roles.size(); i++) {
      TestCluster.shell(
          "mkfs.ext4 -q -F -m 0 -E offset=$2,nodiscard \"$1\" $3k",
          disks,
          partBytes * i,
          partBytes >> 10);
    }
    mountAll();
    for (String role : roles) {
      Files.deleteIfExists(directory.data(role).resolve("lost+found"));
    }
  }

  /** Mounts the disks so that nothing is flushed unless a program asks for it. */
  private void mountAll() throws IOException {
    for (String role : roles) {
      mount(role);
    }
  }

  private void mount(String role) throws IOException {
    TestCluster.shell(
        "mount -o loop,offset=$2,sizelimit=$3,commit=600 \"$1\" \"$4\"",
        disks,
        partBytes * roles.indexOf(role),
        partBytes,
        directory.data(role));
  }

  /** Copies all disks as they are now, for {@link #restore}. */
  public void copy() throws IOException {
    TestCluster.shell("cp --reflink=always \"$1\" \"$1.cut\"", disks);
  }

  /** The daemons stop first, so that they confirm nothing that the copy of their disks lacks. */
  public void cutPower(TestCluster cluster, String mount) throws Exception {
    for (String role : roles) {
      cluster.freeze(role);
    }
    cluster.kill(mount);
    copy();
    for (String role : roles) {
      cluster.kill(role);
    }
  }

  /** Puts the copy in place of the disks. All daemons must have ended. */
  public void restore() throws IOException {
    unmountParts();
    Files.move(disks, host.resolve("disks.img." + ++cuts));
    Files.move(host.resolve("disks.img.cut"), disks);
    Files.delete(host.resolve("disks.img." + cuts));
    mountAll();
  }

  /** The same for the disks of only these daemons. The others may be running. */
  void restore(List<String> some) throws IOException {
    for (String role : some) {
      TestCluster.shell(
          "umount \"$4\"; xfs_io -c \"reflink -q $1.cut $2 $2 $3\" \"$1\"",
          disks,
          partBytes * roles.indexOf(role),
          partBytes,
          directory.data(role));
      mount(role);
    }
    Files.delete(host.resolve("disks.img.cut"));
  }

  private void unmountParts() throws IOException {
    for (String role : roles) {
      TestCluster.shell("umount \"$1\"", directory.data(role));
    }
  }

  @Override
  public void close() throws IOException {
    String unmount = "! mountpoint -q \"$1\" || umount \"$1\"";
    for (String role : roles) {
      TestCluster.shell(unmount, directory.data(role));
    }
    // The loop devices of the parts close their file only some time after the unmount.
    Await.untilAsserted(
        host + " is unmounted",
        () -> assertThatCode(() -> TestCluster.shell(unmount, host)).doesNotThrowAnyException());
  }
}
