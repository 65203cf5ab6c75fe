package io.lockstep.simulation.watched;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.watched.Node.Place;
import java.util.Random;

/** Chooses what a program does. Confined to its fiber. */
final class Script {
  private static final int RUN_LENGTH = 20;
  private static final long LINK_NS_MAX = 1_000_000_000;

  private final Program program;
  private final NameCalls names;
  private final Random chance;

  Script(Program program) {
    this.program = program;
    this.names = new NameCalls(program);
    this.chance = program.chance;
  }

  void run() throws Outcome {

    switch (chance.nextInt(21)) {
      case 0, 1, 2, 3, 4 -> new ContentCalls(program).edit(program.anyPlace());
      case 5, 6, 7 -> new ContentCalls(program).follow(program.anyPlace());
      case 8, 9 -> program.list(program.anyPlace().directory());
      case 10 -> unpack();
      case 11 -> new ContentCalls(program).changeByName(program.anyPlace());
      case 12 -> linkForAWhile();
      case 13 -> replaceSymlink();
      case 14 -> {
        program.inspectAny();
        program.inspectNextRestamped();
      }
      case 15 -> restamp();
      default -> changeAny();
    }
  }

  private void changeAny() throws Outcome {
    Place place = program.anyPlace();
    Node node = program.lookup(place);
    if (node == null) {
      make(place);
    } else if (node.isDirectory) {
      names.remove(place, node);
    } else {
      switch (chance.nextInt(10)) {
        case 0, 1 -> names.remove(place, node);
        case 2, 3 -> names.link(node, program.anyPlace());
        case 4 -> names.chmod(chance.nextInt(4) == 0 ? place.directory() : node);
        case 5, 6 -> names.changeXattr(chance.nextInt(4) == 0 ? place.directory() : node);
        default -> names.rename(place, node, program.anyPlace());
      }
    }
  }

  /** Others may cache a file while it has names in two directories. Then it loses one of them. */
  private void linkForAWhile() throws Outcome {
    Place from = program.anyPlace();
    Place to = program.anyPlace();
    while (to.directory() == from.directory()) {
      to = program.anyPlace();
    }
    clear(to);
    program.hurry();
    Node file = program.lookup(from);
    if (file != null && !file.isDirectory) {
      names.link(file, to);
      program.mount.fibers().sleep(chance.nextLong(LINK_NS_MAX));
      program.pause();
      if (chance.nextBoolean()) {
        names.chmod(file);
        program.pause();
      }
      if (chance.nextInt(3) == 0) {
        // The removal may then be written behind.
        restamp();
      }
      clear(to);
      program.hurry();
      program.lookup(from);
    }
  }

  /** As {@code ln -sf} does, in either of its ways. */
  private void replaceSymlink() throws Outcome {
    Place place = program.anyPlace();
    clear(place);
    program.hurry();
    names.symlink(place);
    Node link = place.node();
    if (link != null && link.inode != 0 && !link.isDirectory && chance.nextBoolean()) {
      program.pause();
      names.rename(place, link, program.anyPlace());
    }
  }

  private void clear(Place place) throws Outcome {
    Node node = program.lookup(place);
    if (node != null) {
      names.remove(place, node);
    }
  }

  /** So many changes in a row that the mount may write them behind (P18). */
  private void unpack() throws Outcome {
    program.stage.pace.leaveAlone(program.mount, chance);
    for (int i = 0; i < RUN_LENGTH; i++) {
      Place place = program.anyPlace();
      Node node = program.lookup(place);
      if (node == null) {
        make(place);
      } else {
        switch (chance.nextInt(6)) {
          case 0 -> names.chmod(node);
          case 1 -> names.changeXattr(node);
          case 2 -> new ContentCalls(program).touch(place);
          default -> names.remove(place, node);
        }
      }
      program.hurry();
    }
  }

  /** As {@link #unpack}, but the files stay, as with {@code chmod -R} or {@code touch *}. */
  private void restamp() throws Outcome {
    program.stage.pace.leaveAlone(program.mount, chance);
    Node last = null;
    for (int i = 0; i < RUN_LENGTH; i++) {
      Place place = program.anyPlace();
      Node node = program.lookup(place);
      if (node != null && node.isRegular() && chance.nextBoolean()) {
        new ContentCalls(program).touch(place);
      } else {
        last = node == null ? place.directory() : node;
        names.changeXattr(last);
      }
      program.hurry();
    }
    program.scene.restamped = last;
  }

  private void make(Place place) throws Outcome {
    switch (chance.nextInt(8)) {
      case 0 -> names.makeDirectory(place);
      case 1 -> names.symlink(place);
      default -> new ContentCalls(program).extract(place);
    }
  }
}
