package io.lockstep.system.yardstick;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.PowerDisks;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A filesystem under test, and the faults that it can have. Confined to the test's thread. */
sealed interface Subject {
  /** Returns the directory in which the habits run. */
  Path here();

  /** Returns the same directory as another machine sees it. */
  Path there();

  /** Commands may go on afterwards, but nothing more reaches a disk. */
  void cutPower() throws Exception;

  /** No command may be running. */
  void restorePower() throws Exception;

  /** Cuts off the machine of {@link #here}. */
  void cutNetwork() throws Exception;

  void mendNetwork() throws Exception;

  /**
   * An ext4 on a loop device. It needs no network, and its other machine is just another program.
   */
  record Ext4(Path here, PowerDisks disks) implements Subject {
    private static final String ROLE = "ext4";

    static Ext4 make(TestCluster owner) throws IOException {
      PowerDisks disks = new PowerDisks(owner.directory(), List.of(ROLE), 1L << 30);
      owner.closes(disks);
      Ext4 ext4 = new Ext4(owner.directory().data(ROLE), disks);
      ext4.orderWrites();
      return ext4;
    }

    /**
     * By default, ext4 may commit a rename just before it marks the new blocks as written. A power
     * cut at that moment leaves zeros.
     */
    private void orderWrites() throws IOException {
      TestCluster.shell("mount -o remount,dioread_lock \"$1\"", here);
    }

    @Override
    public Path there() {
      return here;
    }

    @Override
    public void cutPower() throws IOException {
      disks.copy();
    }

    @Override
    public void restorePower() throws IOException {
      disks.restore();
      orderWrites();
    }

    @Override
    public void cutNetwork() {}

    @Override
    public void mendNetwork() {}
  }

  /** Two mounts with the default options. The first loses power together with all servers. */
  record Mounts(FaultCluster faults) implements Subject {
    @Override
    public Path here() {
      return faults.mounts().getFirst();
    }

    @Override
    public Path there() {
      return faults.mounts().getLast();
    }

    @Override
    public void cutPower() throws Exception {
      faults.cutPower();
      faults.cluster().kill(FaultCluster.mountRole(0));
    }

    @Override
    public void restorePower() throws Exception {
      faults.restorePower();
      faults.remount(0);
    }

    @Override
    public void cutNetwork() throws Exception {
      faults.cutOffMount(0);
    }

    @Override
    public void mendNetwork() throws IOException {
      assertThat(faults.mend()).as("INCONCLUSIVE: no packet was dropped").isPositive();
    }
  }
}
