package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.work.Application;
import io.lockstep.simulation.work.TreeImage;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRecord;
import java.nio.ByteBuffer;
import java.util.Random;

/**
 * Deletes and undeletes a second volume between backups and restores. It must never end, a restore
 * must hold its deletion, and at last it must come back with all its files (P48). Confined to the
 * thread of the simulation and its fibers.
 */
public final class DeletedNeighbour implements RestoreCompanion {
  private static final String NAME = "neighbour";
  private static final int FILES = 4;
  private static final int FILE_BYTES_MAX = 40_000;
  private static final long END_SECONDS = 240;

  private final Cluster cluster;
  private final Random random;
  private long id;
  private int replicas;
  private TreeImage files;

  public DeletedNeighbour(Cluster cluster, Random random) {
    this.cluster = cluster;
    this.random = random;
  }

  @Override
  public void prepare() {
    replicas = cluster.masters().volume().getReplicas();
    Orders.give(
        cluster,
        Request.newBuilder()
            .setCreateVolume(CreateVolume.newBuilder().setName(NAME).setReplicas(replicas)));
    id = cluster.masters().catalogue(all -> all.volume(NAME)).getVolume();
    MountNode mount = cluster.mounts().getFirst();
    mount.start(NAME);
    cluster.await("a mount of " + NAME, END_SECONDS, mount::isMounted);
    mount
        .fibers()
        .start(
            mount.host(),
            "fill",
            () -> {
              fill(mount.vfs());
              mount.unmount();
            });
    cluster.await(NAME + " to be filled", END_SECONDS, () -> !mount.host().isUp());
    files = TreeImage.read(cluster, NAME);
    if (random.nextBoolean()) {
      Orders.give(cluster, delete());
    }
  }

  private void fill(Vfs vfs) {
    try {
      for (int i = 0; i < FILES; i++) {
        Files.Created file =
            vfs.files()
                .create(
                    Application.CALLER,
                    vfs.options().root(),
                    Application.bytes("file" + i),
                    0600,
                    OpenMode.READ_WRITE);
        byte[] bytes = new byte[1 + random.nextInt(FILE_BYTES_MAX)];
        random.nextBytes(bytes);
        vfs.files().write(file.handle(), 0, ByteBuffer.wrap(bytes), false);
        vfs.files().fsync(file.handle(), true);
        vfs.files().release(file.handle());
      }
    } catch (Outcome e) {
      throw new AssertionError(NAME + " cannot be written, though nothing is wrong", e);
    }
  }

  private static Request.Builder delete() {
    return Request.newBuilder()
        .setDeleteVolume(DeleteVolume.newBuilder().setName(NAME).setForce(true));
  }

  private Request.Builder undelete() {
    return Request.newBuilder()
        .setUndeleteVolume(UndeleteVolume.newBuilder().setVolume(id).setName(NAME));
  }

  private VolumeRecord volume() {
    VolumeRecord volume = cluster.masters().catalogue(all -> all.volume(id));
    Check.that(
        volume != null && volume.getState() == VolumeRecord.State.LIVE,
        "P48 a deleted volume has ended too early");
    return volume;
  }

  @Override
  public void disturb() {
    if (cluster.masters().isLeading() && random.nextBoolean()) {
      Orders.maybeGive(cluster, volume().hasDeletion() ? undelete() : delete());
    }
  }

  @Override
  public void onRestored() {
    Check.that(!Deletions.yields(volume()), "P48 a restored master may end a deleted volume");
  }

  /** A restore has to infer the number of replicas. */
  @Override
  public void stop() {
    cluster.await("a leader", END_SECONDS, cluster.masters()::isLeading);
    if (volume().hasDeletion()) {
      Orders.give(cluster, undelete());
    }
    Orders.give(
        cluster,
        Request.newBuilder()
            .setChangeVolume(ChangeVolume.newBuilder().setName(NAME).setReplicas(replicas)));
  }

  @Override
  public void check() {
    TreeImage.read(cluster, NAME).requireSameAs(files, "P48 a deleted volume after restores");
  }
}
