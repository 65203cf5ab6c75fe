package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.vfs.Files;

/** A simulated cluster with one mount, whose open file has a write that no member has synced. */
final class UnsyncedCase implements AutoCloseable {
  final Cluster cluster;
  final MountNode mount;
  private final Applications applications;
  long handle;

  UnsyncedCase(int replicas) {
    this(replicas, Variants.production());
  }

  UnsyncedCase(int replicas, Variants variants) {
    cluster = new Cluster(1, replicas, 1, variants);
    applications = new Applications(cluster);
    cluster.start();
    mount = cluster.mounts().get(0);
    run(() -> handle = Applications.open(mount).handle());
    write("first");
  }

  StorageNode storage(int index) {
    return cluster.storages().get(index);
  }

  Files files() {
    return mount.vfs().files();
  }

  void write(String text) {
    run(() -> Applications.write(mount, handle, text));
  }

  void assertReads(String text) {
    String[] found = new String[1];
    run(() -> found[0] = Applications.read(mount, Applications.open(mount).handle()));
    assertThat(found[0]).isEqualTo(text);
  }

  ErrorCode fsync() {
    return outcome(() -> files().fsync(handle, false));
  }

  ErrorCode syncRoot() {
    return outcome(() -> mount.vfs().fsyncDirectory(mount.vfs().options().root()));
  }

  void stopAll() {
    cluster.storages().forEach(node -> node.stop(true));
  }

  void cutPower() {
    cluster.storages().forEach(node -> node.kill(true));
  }

  void startAll() {
    cluster.storages().forEach(StorageNode::start);
    cluster.await(
        "the set to reopen",
        30,
        () ->
            cluster.masters().config().open()
                && cluster.inStep(cluster.masters().config()).size() == cluster.storages().size());
    passMs(100);
  }

  void passMs(long ms) {
    cluster.time().runUntil(cluster.time().nowNs() + ms * 1_000_000);
  }

  /** Starts a program whose end nobody awaits. */
  Applications begin(Applications.Task task) {
    Applications other = new Applications(cluster);
    other.on(mount, task);
    return other;
  }

  void run(Applications.Task task) {
    assertThat(outcome(task)).isEqualTo(ErrorCode.OK);
  }

  ErrorCode outcome(Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  @Override
  public void close() {
    cluster.close();
  }
}
