package io.lockstep.simulation.drills;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.work.Application;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetQuota;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;

/**
 * Changes the sparse files of a few users in a directory, while the limits of those users, their
 * groups and that directory come and go. Any call may fail. {@link AccountRecount} judges the
 * result. Confined to the thread of the simulation and its fibers.
 */
public final class LimitedOwners implements RestoreCompanion {
  private static final String DIRECTORY = "limited";
  private static final int FIRST_ID = 1000;
  private static final int IDS = 3;
  private static final int CHANGES_PER_FILE = 4;
  private static final int BLOCKS = 10;
  private static final long PAUSE_NS = 6_000_000_000L;
  private static final long END_SECONDS = 240;

  private final Cluster cluster;
  private final Random random;
  private int changes;
  private boolean running;
  private boolean stopped;

  public LimitedOwners(Cluster cluster, Random random) {
    this.cluster = cluster;
    this.random = random;
  }

  /** This limit stays, so each backup has accounts. It does not bind root, who owns other files. */
  @Override
  public void prepare() {
    Orders.give(cluster, limit(SetQuota.newBuilder().setEachUser(true).setMaxBytes(1L << 30)));
  }

  private static Request.Builder limit(SetQuota.Builder limit) {
    return Request.newBuilder().setSetQuota(limit.setVolume(Cluster.VOLUME));
  }

  @Override
  public void start() {
    MountNode mount = cluster.mounts().getLast();
    running = true;
    Runnable program =
        () -> {
          while (!stopped) {
            try {
              change(mount.vfs());
            } catch (Outcome e) {
              cluster.time().note(mount.host().name(), "an owner fails: " + e.getMessage());
            }
            mount.fibers().sleep(random.nextLong(PAUSE_NS));
          }
          running = false;
        };
    mount.fibers().start(mount.host(), "owners", program);
  }

  private void change(Vfs vfs) throws Outcome {
    // Older files are left alone, so that no later write mends their counts.
    ByteString name = Application.bytes("owned" + (changes / CHANGES_PER_FILE + random.nextInt(2)));
    long directory = directory(vfs);
    if (random.nextInt(8) == 0) {
      vfs.unlink(Application.CALLER, directory, name);
      return;
    }
    Files.Created file =
        vfs.files().create(Application.CALLER, directory, name, 0600, OpenMode.READ_WRITE);
    try {
      long inode = file.attributes().getInode();
      if (file.attributes().getUid() == 0 || random.nextInt(8) == 0) {
        vfs.setAttributes(
            Application.CALLER, inode, new AttributeChange().uid(anyId()).gid(anyId()));
      }
      long offset = (long) random.nextInt(BLOCKS) * Limits.BLOCK_BYTES;
      changes++;
      if (random.nextInt(4) == 0) {
        // Reserved blocks beyond the end make the count differ from the size, even without holes.
        vfs.files().allocate(file.handle(), offset, Limits.BLOCK_BYTES, true, false, false);
      } else if (random.nextInt(5) == 0) {
        vfs.setAttributes(Application.CALLER, inode, new AttributeChange().size(offset));
      } else {
        byte[] bytes = new byte[Limits.BLOCK_BYTES];
        Arrays.fill(bytes, (byte) 1);
        vfs.files().write(file.handle(), offset, ByteBuffer.wrap(bytes), false);
      }
      vfs.files().fsync(file.handle(), true);
    } finally {
      vfs.files().release(file.handle());
    }
  }

  private static long directory(Vfs vfs) throws Outcome {
    ByteString name = Application.bytes(DIRECTORY);
    try {
      return vfs.lookup(vfs.options().root(), name).getInode();
    } catch (Outcome _) {
      return vfs.makeDirectory(Application.CALLER, vfs.options().root(), name, 0755).getInode();
    }
  }

  private int anyId() {
    return FIRST_ID + random.nextInt(IDS);
  }

  @Override
  public void disturb() {
    SetQuota.Builder limit = SetQuota.newBuilder();
    limit.setMaxBytes(random.nextInt(4) == 0 ? 0 : 1L << random.nextInt(15, 22));
    switch (random.nextInt(4)) {
      case 0 -> limit.setUser(anyId());
      case 1 -> limit.setGroup(anyId());
      default -> limit.setDirectory(DIRECTORY);
    }
    Orders.maybeGive(cluster, limit(limit));
  }

  @Override
  public void stop() {
    stopped = true;
    cluster.await("the owners to end", END_SECONDS, () -> !running);
  }
}
