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
import java.util.TreeSet;
import java.util.function.Predicate;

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

  private final Unlinks unlinks = new Unlinks();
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
  public void prepare(HardMountProgram program, long parent) throws Outcome {
    causes = program.causes;
    directory =
        program
            .vfs
            .makeDirectory(HardMountProgram.ROOT, parent, HardMountProgram.bytes(name), 0755)
            .getInode();
    program.note("is inode " + directory);
    sync(program);
  }

  @Override
  public void work(HardMountProgram program) {
    try {
      while (program.awaitStep()) {
        for (int left = 2; left > 0 && foreign.isEmpty(); left--) {
          step(program);
        }
      }
      sync(program);
    } catch (Outcome e) {
      failed = true;
      program.onFailed(e, List.of(Causes.Scope.WORK, this, unlinks, Causes.Scope.REMOVALS));
    }
  }

  private void step(HardMountProgram program) throws Outcome {
    String file = anyName(program);
    String target = anyName(program);
    inUse = List.of(file, target);
    Map<String, Entry> next = new TreeMap<>(states.get(returned));
    states.add(next);
    Vfs vfs = program.vfs;
    int dice = program.chance.nextInt(waits ? 12 : 8);
    // The kernel looks each name up first.
    Optional<Attributes> found = findOwn(program, file);
    if (found.isEmpty()) {
      unlinks.onCreation(file, returned);
      next.put(file, new Entry((byte) (1 + returned % 100), 0644));
      write(program, file, EXCLUSIVE, next.get(file).value);
    } else if (dice < 6) {
      unlinks.onUnlink(file, found.get().getInode(), returned);
      next.remove(file);
      program.run(
          "unlink of " + file,
          () -> vfs.unlink(HardMountProgram.ROOT, directory, HardMountProgram.bytes(file)));
    } else if (dice < 8) {
      int mode = 0600 + program.chance.nextInt(64);
      next.put(file, new Entry(next.get(file).value, mode));
      program.run(
          "chmod of " + file,
          () ->
              vfs.setAttributes(
                  HardMountProgram.ROOT, found.get().getInode(), new AttributeChange().mode(mode)));
    } else if (dice < 11) {
      findOwn(program, target);
      next.put(target, next.remove(file));
      program.run(
          "rename of " + file + " to " + target,
          () ->
              vfs.rename(
                  HardMountProgram.ROOT,
                  directory,
                  HardMountProgram.bytes(file),
                  directory,
                  HardMountProgram.bytes(target)));
    } else {
      sync(program);
    }
    returned++;
    inUse = List.of();
  }

  private Optional<Attributes> findOwn(HardMountProgram program, String file) throws Outcome {
    Optional<Attributes> found = program.find(directory, file);
    if (found.isPresent() != states.get(returned).containsKey(file)) {
      throw new Outcome(ErrorCode.IO_ERROR, "the mount does not show its own change");
    }
    return found;
  }

  private static String anyName(HardMountProgram program) {
    return "n" + program.chance.nextInt(NAMES);
  }

  private static byte[] filled(byte value) {
    byte[] bytes = new byte[FILE_BYTES];
    Arrays.fill(bytes, value);
    return bytes;
  }

  private void write(HardMountProgram program, String file, OpenMode mode, byte value)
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

  private void sync(HardMountProgram program) throws Outcome {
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
      long beganNs = reader.nowNs();
      long inode = reader.lookup(parent, name).getInode();
      List<Long> found = new ArrayList<>();
      try {
        // Two looks into a snapshot must be equal.
        int dice = inode == directory ? reader.chance.nextInt(4) : 3;
        if (dice == 0) {
          reader.find(inode, anyName(reader)).ifPresent(file -> found.add(file.getInode()));
          return "";
        }
        Map<String, Long> listed = reader.list(inode);
        found.addAll(listed.values());
        requireNames(
            listed.keySet(),
            behind && owner.lapses().hasLostSessionSince(sinceNs) ? syncedBefore : returnedBefore,
            file ->
                inode == directory
                    ? unlinks.hasUnlinked(listed.get(file))
                    : unlinks.hasUnlinkedSince(file, syncedBefore));
        return dice == 1 ? "" : readAll(reader, inode, listed.keySet(), found);
      } finally {
        unlinks.onFound(found, returnedBefore, beganNs, causes);
      }
    };
  }

  private static String readAll(
      HardMountProgram reader, long parent, Set<String> files, List<Long> found) throws Outcome {
    StringBuilder all = new StringBuilder();
    for (String file : files) {
      try {
        long inode = reader.lookup(parent, file).getInode();
        found.add(inode);
        all.append(file).append(FileModel.describe(reader.readFile(inode)));
      } catch (Outcome e) {
        // The owner may have removed it since the listing.
        if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.STALE_HANDLE) {
          throw e;
        }
      }
    }
    return all.toString();
  }

  /** The names must be those after some step, but for skipped unlinks, which need a cause. */
  private void requireNames(Set<String> listed, int first, Predicate<String> isUnlinked) {
    if (!matchesAStep(listed, first, List.of())) {
      List<String> stayed = listed.stream().filter(isUnlinked).toList();
      Check.that(
          matchesAStep(listed, first, stayed),
          "%s lists %s, as after no step since it had %s",
          name,
          listed,
          states.get(first).keySet());
      causes.onHarm(name + " still has " + stayed, List.of(unlinks, Causes.Scope.REMOVALS));
    }
  }

  private boolean matchesAStep(Set<String> listed, int first, List<String> stayed) {
    for (Map<String, Entry> state : states.subList(first, states.size())) {
      Set<String> expected = new TreeSet<>(state.keySet());
      expected.addAll(stayed);
      if (own(expected).equals(own(listed))) {
        return true;
      }
    }
    return false;
  }

  private List<String> own(Set<String> names) {
    return names.stream().filter(each -> !each.equals(foreign)).toList();
  }

  @Override
  public void intrude(HardMountProgram intruder) throws Outcome {
    do {
      foreign = anyName(intruder);
    } while (inUse.contains(foreign));
    causes.add(this, intruder.nowNs());
    if (behind) {
      // A late creation of this name is dropped.
      causes.add(Causes.Scope.REMOVALS, intruder.nowNs());
    }
    write(intruder, foreign, OpenMode.READ_WRITE, Byte.MAX_VALUE);
    isForeignSynced = true;
  }

  @Override
  public void judge(HardMountProgram reader) throws Outcome {
    Map<String, Long> inodes = reader.list(directory);
    Set<String> listed = inodes.keySet();
    unlinks.judge(name, inodes);
    // A reader costs the owner only removals, and each must be reported.
    boolean hasLostWork = failed && (causes.has(Causes.Scope.WORK) || causes.has(this));
    Predicate<String> stayed = file -> failed && unlinks.hasUnlinked(inodes.get(file));
    requireNames(listed, hasLostWork && behind ? synced : returned, stayed);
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
    for (String file : hasLostWork ? List.<String>of() : own(listed)) {
      if (stayed.test(file) || inUse.contains(file)) {
        continue;
      }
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
