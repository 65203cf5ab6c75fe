package io.lockstep.simulation.watched;

import static io.lockstep.simulation.watched.Program.ROOT;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.watched.Node.Place;
import java.util.Optional;
import java.util.Random;

/**
 * The calls of a program that change names, modes and extended attributes. Confined to its fiber.
 */
final class NameCalls {

  private static final int LONG_TARGET_BYTES = 300;

  private final Program program;
  private final Vfs vfs;
  private final Random chance;

  NameCalls(Program program) {
    this.program = program;
    this.vfs = program.vfs;
    this.chance = program.chance;
  }

  void makeDirectory(Place place) throws Outcome {
    if (place.node() == null) {
      Node made = program.stage.newNode(true);
      new ModelledCall(program, "mkdir " + place + " as " + made.label)
          .names(place, made)
          .addsLinks(place.directory(), 1)
          .maybeBehind()
          .tryRun(() -> {
            made.inode =
                vfs.makeDirectory(ROOT, place.directory().inode, place.name(), made.mode.newest())
                    .getInode();
            program.scene.add(made);
          });
    }
  }

  void symlink(Place place) throws Outcome {
    if (place.node() == null) {
      Node made = program.stage.newSymlink(chance.nextInt(8) == 0 ? LONG_TARGET_BYTES : 0);
      new ModelledCall(program, "symlink " + place + " as " + made.label)
          .names(place, made)
          .maybeBehind()
          .tryRun(() -> {
            made.inode =
                vfs.symlink(ROOT, place.directory().inode, place.name(), made.target).getInode();
            program.scene.add(made);
          });
    }
  }

  /** Sets or removes the extended attribute, or tries that in a way that must fail. */
  void changeXattr(Node node) throws Outcome {
    boolean present = node.xattr.newest().isPresent();
    boolean removes = chance.nextInt(present ? 2 : 8) == 0;
    boolean create = !removes && chance.nextInt(4) == 0;
    boolean replace = !removes && !create && chance.nextInt(4) == 0;
    ByteString value = ByteString.copyFromUtf8(Integer.toString(chance.nextInt(10_000)));
    Program.Call call =
        removes
            ? () -> vfs.removeXattr(ROOT, node.inode, Node.XATTR)
            : () -> vfs.setXattr(ROOT, node.inode, Node.XATTR, value, create, replace);
    ModelledCall change =
        new ModelledCall(program, (removes ? "remove" : "set") + " the xattr of " + node);
    if (present ? create : removes || replace) {
      program.unlessRemoved(
          node, () -> change.keeps(node.xattr).tryRun(() -> expectRefusal(node, call)));
    } else {
      change
          .touches(node)
          .sets(node.xattr, removes ? Optional.empty() : Optional.of(value))
          .maybeBehind();
      program.unlessRemoved(node, () -> change.tryRun(call));
    }
  }

  private void expectRefusal(Node node, Program.Call call) throws Outcome {
    Witness witness = program.witness("a change that succeeds");
    boolean present = node.xattr.newest().isPresent();
    try {
      call.run();
    } catch (Outcome e) {
      if (e.code() == (present ? ErrorCode.EXISTS : ErrorCode.NO_ATTRIBUTE)) {
        return;
      }
      throw e;
    }
    witness.xattrListed(node, !present);
  }

  void remove(Place place, Node node) throws Outcome {
    ModelledCall change =
        new ModelledCall(program, "remove " + place + " of " + node).names(place, null);
    long parent = place.directory().inode;
    if (node.isDirectory) {
      change
          .addsLinks(node, -2)
          .addsLinks(place.directory(), -1)
          .maybeBehind()
          .tryRun(() -> vfs.removeDirectory(ROOT, parent, place.name()));
    } else {
      change.addsLinks(node, -1).maybeBehind().tryRun(() -> vfs.unlink(ROOT, parent, place.name()));
    }
  }

  void link(Node file, Place to) throws Outcome {
    if (to.node() == null && !file.isRemoved()) {
      ModelledCall change =
          new ModelledCall(program, "link " + file + " to " + to)
              .names(to, file)
              .addsLinks(file, 1);
      change.maybeRunAndJudge(
          file, () -> vfs.link(ROOT, file.inode, to.directory().inode, to.name()));
    }
  }

  void rename(Place from, Node file, Place to) throws Outcome {
    Node other = to.node();
    if (from.node() != file || other == file || (other != null && other.isDirectory)) {
      return;
    }
    boolean exchange = other != null && chance.nextInt(4) == 0;
    ModelledCall change =
        new ModelledCall(
                program,
                (exchange ? "exchange " : "rename ")
                    + from
                    + " of "
                    + file
                    + " to "
                    + to
                    + " of "
                    + other)
            .names(from, exchange ? other : null)
            .names(to, file)
            .touches(file);
    if (other != null) {
      change.addsLinks(other, exchange ? 0 : -1);
    }
    RenameMode mode = new RenameMode(false, exchange, false);
    change.tryRun(() ->
        vfs.rename(
            ROOT, from.directory().inode, from.name(), to.directory().inode, to.name(), mode));
  }

  /** Sometimes sets the mode that the node has, as tar does. */
  void chmod(Node node) throws Outcome {
    if (!node.target.isEmpty()) {
      return;
    }
    int mode = chance.nextInt(4) == 0 ? node.mode.newest() : chance.nextInt(01000);
    ModelledCall change =
        new ModelledCall(program, "chmod " + node + " to " + mode)
            .touches(node)
            .sets(node.mode, mode)
            .maybeBehind();
    program.unlessRemoved(
        node,
        () ->
            change.maybeRunAndJudge(
                node, () -> vfs.setAttributes(ROOT, node.inode, new AttributeChange().mode(mode))));
  }
}
