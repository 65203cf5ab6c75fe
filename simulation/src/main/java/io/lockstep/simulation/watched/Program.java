package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.watched.Node.Place;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.DirectoryEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** One short program on one mount. Confined to its fiber. */
final class Program {
  static final Caller ROOT = Caller.getDefaultInstance();
  private static final long CALL_NS = 1_000;
  private static final long SHORT_NS = 3_000_000;
  private static final long POLL_NS = 30_000_000;
  private static final int POLLS = 100;

  interface Call {
    void run() throws Outcome;
  }

  final Stage stage;
  final Scene scene;
  final MountNode mount;
  final Vfs vfs;
  final Random chance;
  private final String name;

  Program(Stage stage, Scene scene, MountNode mount, String name, Random chance) {
    this.stage = stage;
    this.scene = scene;
    this.mount = mount;
    this.vfs = mount.vfs();
    this.name = name;
    this.chance = chance;
  }

  Place anyPlace() {
    return scene.places.get(chance.nextInt(scene.places.size()));
  }

  long instant() {
    return mount.host().time().steps();
  }

  void note(String what) {
    mount.host().time().note(name, what);
  }

  /** For the answer to a call that begins now. */
  Witness witness(String call) {
    return new Witness(call + " by " + name, instant());
  }

  /** Lets time pass between two calls. Each call thus has an instant and a time of its own. */
  void pause() {
    stage.pace.maybeHush(chance);
    mount.fibers().sleep(CALL_NS + (chance.nextBoolean() ? 0 : chance.nextLong(SHORT_NS)));
    stage.pace.awaitTurn(mount);
  }

  /** The same in a quick run of calls. */
  void hurry() {
    mount.fibers().sleep(CALL_NS);
  }

  /** Null if the name is absent, or is being changed. */
  @Nullable Node lookup(Place place) throws Outcome {
    if (vfs.options().hasHandover()) {
      // As a kernel checks its mode. So most handovers find a loan.
      stat(place.directory());
    }
    Witness witness = witness("lookup");
    Attributes found = null;
    try {
      found = vfs.lookup(place.directory().inode, place.name());
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
    witness.lookup(place, found);
    Node node = place.node();
    return found != null && node != null && node.inode == found.getInode() ? node : null;
  }

  void stat(Node node) throws Outcome {
    Witness witness = witness("stat");
    long delayNs = chance.nextInt(4) == 0 ? chance.nextLong(SHORT_NS) : 0;
    witness.attributes(
        node,
        mount.kernel(() -> {}).statWithoutPages(node.inode, () -> mount.fibers().sleep(delayNs)));
  }

  /** Asks what {@code cp -a} asks beside {@link #stat}. */
  private void inspect(Node node) throws Outcome {
    if (!node.target.isEmpty()) {
      witness("readlink").target(node, vfs.readLink(node.inode));
    }
    if (chance.nextBoolean()) {
      witness("listxattr").xattrListed(node, vfs.listXattr(ROOT, node.inode).contains(Node.XATTR));
    } else {
      witness("getxattr").xattr(node, xattr(node));
    }
  }

  private Optional<ByteString> xattr(Node node) throws Outcome {
    try {
      return Optional.of(vfs.getXattr(node.inode, Node.XATTR));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NO_ATTRIBUTE) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** As {@code ls -l}. */
  void list(Node directory) throws Outcome {
    stat(directory);
    Witness witness = witness("readdir");
    List<DirectoryEntry> entries = new ArrayList<>();
    long handle = vfs.directories().open(directory.inode);
    try {
      vfs.directories()
          .read(
              handle,
              0,
              false,
              (called, inode, _, _, _) ->
                  entries.add(DirectoryEntry.newBuilder().setName(called).setInode(inode).build()));
    } finally {
      vfs.directories().release(handle);
    }
    witness.listing(directory, entries);
    for (Place place : directory.places) {
      Node node = lookup(place);
      if (node != null) {
        unlessRemoved(node, () -> stat(node));
        unlessRemoved(node, () -> inspect(node));
      }
    }
  }

  /** Asks about the node, though its name may not have been looked up since it changed. */
  void inspectAny() throws Outcome {
    Node node = anyPlace().node();
    if (node != null && node.inode != 0) {
      unlessRemoved(node, () -> inspect(node));
    }
  }

  /** Waits a while for another program's run of changes, and asks while they may be queued. */
  void inspectNextRestamped() throws Outcome {
    scene.restamped = null;
    for (int i = 0; i < POLLS && scene.restamped == null && !scene.isOver(); i++) {
      mount.fibers().sleep(POLL_NS);
    }
    Node node = scene.restamped;
    if (node != null) {
      unlessRemoved(node, () -> witness("getxattr").xattr(node, xattr(node)));
    }
  }

  /** Runs calls that may fail because the node has lost its last name since the lookup. */
  void unlessRemoved(Node node, Call calls) throws Outcome {
    try {
      calls.run();
    } catch (Outcome e) {
      if (!node.isRemoved()
          || (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.STALE_HANDLE)) {
        throw e;
      }
    }
  }
}
