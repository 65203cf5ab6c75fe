package io.lockstep.repro;

import io.lockstep.core.Life;
import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.MountParts;
import io.lockstep.tools.process.MountProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * One of many mounts in this process, with everything that the process of a mount has. Any thread
 * may call it once {@link #start} has returned.
 */
final class HostedMount implements MountParts {
  private static final long WAIT_S = Slowness.HANG_MS / 1000;

  private final Life.Maker lives;
  private final CountDownLatch ended = new CountDownLatch(1);
  private final Lifetime lifetime = Lifetime.ofPart(ended::countDown);
  private Life life;
  private Vfs vfs;
  private Mount mount;

  private HostedMount(Life.Maker lives) {
    this.lives = lives;
  }

  /** Returns when the mount answers. */
  static HostedMount start(MountSettings settings, Path state, Life.Maker lives)
      throws IOException, UserError, Outcome {
    HostedMount hosted = new HostedMount(lives);
    try {
      MountProcess.start(settings, state, hosted, hosted.lifetime);
      return hosted;
    } catch (IOException | UserError | Outcome e) {
      hosted.stop();
      throw e;
    }
  }

  @Override
  public Mount mount(MountOptions options, Vfs served) throws MountFailed {
    vfs = served;
    mount = Mount.mount(options, served, this::newLife);
    return mount;
  }

  private Life newLife(String what, Runnable teardown) {
    life = lives.make(what, teardown);
    return life;
  }

  /** Has background workers drop the kernel's pages of the root and of all files in use. */
  void prune() {
    mount.drop(vfs.options().root(), WaitingRequests.NONE, () -> {});
    vfs.operations()
        .inFlight()
        .forEach(operation -> mount.drop(operation.inode(), WaitingRequests.NONE, () -> {}));
  }

  /** Does what SIGTERM does to the process of a mount. Does not wait. */
  void stop() {
    lifetime.end(0);
  }

  /** Waits until the process of this mount would have ended. */
  void awaitEnded() throws InterruptedException, UserError {
    if (!ended.await(WAIT_S, TimeUnit.SECONDS)) {
      throw UserError.failed("%s has not ended after %d s", mount.mountPoint(), WAIT_S);
    }
  }

  /** Waits until the connection to the kernel is torn down. */
  void awaitTornDown() throws InterruptedException, UserError {
    if (!life.awaitClosed(WAIT_S, TimeUnit.SECONDS)) {
      List<String> users = life.users();
      throw UserError.failed(
          "waited %d s for the mount before it, which %s",
          WAIT_S,
          users.isEmpty() ? "has no user left who would tear it down" : "is used by " + users);
    }
  }
}
