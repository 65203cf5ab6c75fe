package io.lockstep.simulation.watched;

import static io.lockstep.simulation.watched.Program.ROOT;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.watched.Node.Place;
import java.util.Random;

/** The calls of a program that change names and modes. Confined to its fiber. */
final class NameCalls {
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
