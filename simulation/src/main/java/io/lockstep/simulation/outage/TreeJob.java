package io.lockstep.simulation.outage;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.wire.message.Attributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/**
 * Makes, renames and removes small files in one directory, fast enough to be written behind (P18).
 * Confined to the simulation and its fibers.
 */
final class TreeJob implements Job {
  private static final int NAMES = 8;
  private static final int FILE_BYTES = 200;
  private static final OpenMode EXCLUSIVE = new OpenMode(true, true, true, false, false);

  /** A file is filled with its value. */
  private record Entry(byte value, int mode) {}

  private final String name;
  private final MountNode owner;
  private final boolean behind;

  /** A rename or an fsync empties the mount's queue, so some jobs make none. */
  private final boolean waits;

  /** The directory after each step that has begun. */
  private final List<Map<String, Entry>> states = new ArrayList<>(List.of(Map.of()));

  private Causes causes;
  private long directory;
  private int returned;
  private int synced;
  private long syncedNs;
  private List<String> inUse = List.of();
  private boolean failed;

  /** The name that the intruder writes, or empty. The states say nothing about it. */
  private String foreign = "";

  private boolean isForeignSynced;

  TreeJob(String name, MountNode owner, boolean behind, Random random) {
    this.name = name;
    this.owner = owner;
    this.behind = behind;
    this.waits = random.nextBoolean();
  }

  @Override
  public MountNode owner() {
    return owner;
  }

  @Override
  public void prepare(PatientProgram program, long parent) throws Outcome {
    causes = program.causes;
    directory =
        program
            .vfs
            .makeDirectory(PatientProgram.ROOT, parent, PatientProgram.bytes(name), 0755)
            .getInode();
    program.note("is inode " + directory);
    sync(program);
  }

  @Override
  public void work(PatientProgram program) {
    try {
      while (program.awaitStep()) {
        for (int left = 2; left > 0 && foreign.isEmpty(); left--) {
          step(program);
        }
      }
      sync(program);
    } catch (Outcome e) {
      failed = true;
      program.onFailed(e, List.of(Causes.Scope.WORK, this));
    }
  }

  private void step(PatientProgram program) throws Outcome {
    String file = anyName(program);
    String target = anyName(program);
    inUse = List.of(file, target);
    Map<String, Entry> next = new TreeMap<>(states.get(returned));
    states.add(next);
    Vfs vfs = program.vfs;
    int dice = program.chance.nextInt(waits ? 12 : 8);
    // The kernel looks each name up first.
    Optional<Attributes> found = find(program, directory, file);
    if (found.isPresent() != next.containsKey(file)) {
      throw new Outcome(ErrorCode.IO_ERROR, "the mount does not show its own change");
    } else if (found.isEmpty()) {
      next.put(file, new Entry((byte) (1 + returned % 100), 0644));
      write(program, file, EXCLUSIVE, next.get(file).value);
    } else if (dice < 6) {
      next.remove(file);
      program.run(
          "unlink of " + file,
          () -> vfs.unlink(PatientProgram.ROOT, directory, PatientProgram.bytes(file)));
    } else if (dice < 8) {
      int mode = 0600 + program.chance.nextInt(64);
      next.put(file, new Entry(next.get(file).value, mode));
      program.run(
          "chmod of " + file,
          () ->
              vfs.setAttributes(
                  PatientProgram.ROOT, found.get().getInode(), new AttributeChange().mode(mode)));
    } else if (dice < 11) {
      next.put(target, next.remove(file));
      program.run(
          "rename of " + file + " to " + target,
          () ->
              vfs.rename(
                  PatientProgram.ROOT,
                  directory,
                  PatientProgram.bytes(file),
                  directory,
                  PatientProgram.bytes(target)));
    } else {
      sync(program);
    }
    returned++;
    inUse = List.of();
  }

  private static String anyName(PatientProgram program) {
    return "n" + program.chance.nextInt(NAMES);
  }

  private static Optional<Attributes> find(PatientProgram program, long parent, String file)
      throws Outcome {
    try {
      return Optional.of(program.lookup(parent, file));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private static byte[] filled(byte value) {
    byte[] bytes = new byte[FILE_BYTES];
    Arrays.fill(bytes, value);
    return bytes;
  }

  private void write(PatientProgram program, String file, OpenMode mode, byte value)
      throws Outcome {
    long handle = program.create(directory, file, mode).handle();
    try {
      new Edit(FileModel.Kind.WRITE, 0, FILE_BYTES, value, program.mount != owner)
          .make(program, handle);
      program.run("close of " + file, () -> program.files.flush(handle));
    } finally {
      program.files.release(handle);
    }
  }

  private void sync(PatientProgram program) throws Outcome {
    program.run("fsync of " + name, () -> program.vfs.fsyncDirectory(directory));
    synced = returned;
    syncedNs = program.nowNs();
  }

  @Override
  public Look beginLook() {
    int returnedBefore = returned;
    int syncedBefore = synced;
    long sinceNs = syncedNs;
    return (reader, parent) -> {
      long inode = reader.lookup(parent, name).getInode();
      Set<String> listed = reader.list(inode);
      requireNames(
          listed,
          behind && owner.lapses().hasLostSessionSince(sinceNs) ? syncedBefore : returnedBefore);
      StringBuilder all = new StringBuilder();
      for (String file : listed) {
        try {
          all.append(file)
              .append(FileModel.describe(reader.readFile(reader.lookup(inode, file).getInode())));
        } catch (Outcome e) {
          // The owner may have removed it since the listing.
          if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.STALE_HANDLE) {
            throw e;
          }
        }
      }
      return all.toString();
    };
  }

  private void requireNames(Set<String> listed, int first) {
    Check.that(
        states.stream().skip(first).anyMatch(state -> own(state.keySet()).equals(own(listed))),
        "%s lists %s, as after no step since it had %s",
        name,
        listed,
        states.get(first).keySet());
  }

  private List<String> own(Set<String> names) {
    return names.stream().filter(each -> !each.equals(foreign)).toList();
  }

  @Override
  public void intrude(PatientProgram intruder) throws Outcome {
    do {
      foreign = anyName(intruder);
    } while (inUse.contains(foreign));
    // The mount has one queue for all directories, and its other calls wait for that.
    causes.add(behind ? Causes.Scope.WORK : this, intruder.nowNs());
    write(intruder, foreign, OpenMode.READ_WRITE, Byte.MAX_VALUE);
    isForeignSynced = true;
  }

  @Override
  public void judge(PatientProgram reader) throws Outcome {
    Set<String> listed = reader.list(directory);
    requireNames(listed, failed && behind ? synced : returned);
    if (isForeignSynced) {
      Check.that(
          listed.contains(foreign),
          "a late change has removed the foreign %s of %s",
          foreign,
          name);
      Edit.requireOneOf(
          List.of(filled(Byte.MAX_VALUE)),
          reader.readFile(reader.lookup(directory, foreign).getInode()),
          "late bytes have overwritten the foreign " + foreign + " of " + name);
    }
    for (String file : failed ? List.<String>of() : own(listed)) {
      Entry expected = states.get(returned).get(file);
      Attributes found = reader.lookup(directory, file);
      if (found.getMode() != expected.mode
          || !Arrays.equals(reader.readFile(found.getInode()), filled(expected.value))) {
        causes.onHarm(
            name + "/" + file + " (inode " + found.getInode() + ") has lost its bytes or mode",
            List.of(Causes.Scope.WORK));
      }
    }
  }
}
