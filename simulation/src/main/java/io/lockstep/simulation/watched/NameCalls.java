package io.lockstep.simulation.watched;

import static io.lockstep.simulation.watched.Program.ROOT;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import java.util.Random;

/** The calls of a program that change names and modes. Confined to its fiber. */
final class NameCalls {
  private static final int RUN_LENGTH = 20;

  private final Program program;
  private final Vfs vfs;
  private final Random chance;

  NameCalls(Program program) {
    this.program = program;
    this.vfs = program.vfs;
    this.chance = program.chance;
  }

  void changeAny() throws Outcome {
    Place place = program.anyPlace();
    Node node = program.lookup(place);
    if (node == null) {
      make(place);
    } else if (node.isDirectory) {
      remove(place, node);
    } else {
      switch (chance.nextInt(8)) {
        case 0, 1 -> remove(place, node);
        case 2, 3 -> link(node, program.anyPlace());
        case 4 -> chmod(chance.nextInt(4) == 0 ? place.directory() : node);
        default -> rename(place, node, program.anyPlace());
      }
    }
  }

  /** So many changes in a row that the mount may write them behind (P18). */
  void unpack() throws Outcome {
    program.files.pace.leaveAlone(program.mount, chance);
    for (int i = 0; i < RUN_LENGTH; i++) {
      Place place = program.anyPlace();
      Node node = program.lookup(place);
      if (node == null) {
        make(place);
      } else if (chance.nextBoolean()) {
        chmod(node);
      } else {
        remove(place, node);
      }
      program.hurry();
    }
  }

  private void make(Place place) throws Outcome {
    if (chance.nextInt(6) > 0) {
      new FileCalls(program).extract(place);
    } else if (place.node() == null) {
      Node made = program.files.newNode(true);
      program
          .change("mkdir " + place + " as " + made.label)
          .names(place, made)
          .addsLinks(place.directory(), 1)
          .maybeBehind()
          .tryRun(
              () -> {
                made.inode =
                    vfs.makeDirectory(
                            ROOT, place.directory().inode, place.name(), made.mode.newest())
                        .getInode();
                program.scene.add(made);
              });
    }
  }

  private void remove(Place place, Node node) throws Outcome {
    Change change = program.change("remove " + place + " of " + node).names(place, null);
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
      Change change =
          program.change("link " + file + " to " + to).names(to, file).addsLinks(file, 1);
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
    Change change =
        program
            .change(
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
    change.tryRun(
        () ->
            vfs.rename(
                ROOT, from.directory().inode, from.name(), to.directory().inode, to.name(), mode));
  }

  /** Sometimes sets the mode that the node has, as tar does. */
  void chmod(Node node) throws Outcome {
    int mode = chance.nextInt(4) == 0 ? node.mode.newest() : chance.nextInt(01000);
    Change change =
        program
            .change("chmod " + node + " to " + mode)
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
