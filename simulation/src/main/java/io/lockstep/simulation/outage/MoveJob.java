package io.lockstep.simulation.outage;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Moves small files into a shared folder and new directories there, as {@code mv} does from another
 * filesystem. A file whose close has succeeded has no other copy. So it must end up whole under its
 * name, or with a cause in {@code lost+found} (P58). Another mount's new name in the folder is no
 * cause. Confined to the simulation and its fibers.
 */
final class MoveJob implements Job {
  private static final OpenMode EXCLUSIVE = new OpenMode(false, true, true, false, false);
  private static final int MODE = 0640;

  /** The name of a file is unique in the round. */
  private record Moved(long directory, ByteString bytes) {}

  private final String name;
  private final MountNode owner;
  private final Map<String, Moved> closed = new TreeMap<>();
  private Causes causes;
  private long folder;
  private long directory;
  private int begun;

  /** A file that the intruder has removed though it had its bytes, or empty. */
  private String consumed = "";

  MoveJob(String name, MountNode owner) {
    this.name = name;
    this.owner = owner;
  }

  @Override
  public MountNode owner() {
    return owner;
  }

  @Override
  public void prepare(HardMountProgram program, long parent) throws Outcome {
    causes = program.causes;
    folder = makeDirectory(program, parent, name);
    directory = folder;
    program.run("fsync of " + name, () -> program.vfs.fsyncDirectory(folder));
  }

  @Override
  public void work(HardMountProgram program) {
    try {
      while (program.awaitStep()) {
        String next = nameOf(begun++);
        switch (program.chance.nextInt(12)) {
          case 0 -> directory = makeDirectory(program, directory, next);
          case 1 -> directory = folder;
          default -> move(program, next);
        }
      }
    } catch (Outcome e) {
      program.onFailed(e, List.of(Causes.Scope.WORK, this));
    }
  }

  private String nameOf(int step) {
    return name + "." + step;
  }

  private static long makeDirectory(HardMountProgram program, long parent, String entry)
      throws Outcome {
    program.find(parent, entry);
    return program
        .ask(
            "mkdir of " + entry,
            () ->
                program.vfs.makeDirectory(
                    HardMountProgram.ROOT, parent, HardMountProgram.bytes(entry), 0755))
        .getInode();
  }

  private void move(HardMountProgram program, String file) throws Outcome {
    byte[] bytes = new byte[program.chance.nextInt(5) == 0 ? 0 : program.chance.nextInt(9_000)];
    program.chance.nextBytes(bytes);
    program.find(directory, file);
    long handle = program.create(directory, file, EXCLUSIVE).handle();
    try {
      if (bytes.length > 0) {
        program.run(
            "write to " + file,
            () -> program.files.write(handle, 0, ByteBuffer.wrap(bytes), false));
      }
      long inode = program.files.inode(handle);
      program.run(
          "chmod of " + file,
          () ->
              program.vfs.setAttributes(
                  HardMountProgram.ROOT, inode, new AttributeChange().mode(MODE)));
      program.run("close of " + file, () -> program.files.flush(handle));
      closed.put(file, new Moved(directory, ByteString.copyFrom(bytes)));
    } finally {
      program.files.release(handle);
    }
  }

  @Override
  public Look beginLook() {
    // A look would take the delegation, and so leave little to be late.
    return (_, _) -> "";
  }

  @Override
  public void intrude(HardMountProgram intruder) throws Outcome {
    String recent = nameOf(Math.max(0, begun - 1 - intruder.chance.nextInt(3)));
    long parent = directory;
    try {
      switch (intruder.chance.nextInt(4)) {
        case 0 -> {
          onUsing(intruder);
          intruder.files.release(intruder.create(parent, recent, EXCLUSIVE).handle());
        }
        case 1 -> consume(intruder, parent, recent);
        default -> intruder.files.release(intruder.create(folder, "other", EXCLUSIVE).handle());
      }
    } catch (Outcome e) {
      // The name is taken, or its directory has not arrived.
      if (e.code() != ErrorCode.EXISTS && e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
  }

  /** Removes a file after reading it, as the consumer of a spool directory does. */
  private void consume(HardMountProgram intruder, long parent, String entry) throws Outcome {
    Attributes found = intruder.lookup(parent, entry);
    if (found.getType() != FileType.REGULAR || !closed.containsKey(entry)) {
      return;
    }
    if (isWhole(intruder, found.getInode(), closed.get(entry))) {
      consumed = entry;
    } else if (!intruder.outages.isSilent(owner)) {
      // The bytes may arrive before the removal, which then rightly takes them.
      return;
    }
    onUsing(intruder);
    intruder.run(
        "unlink of " + entry,
        () -> intruder.vfs.unlink(HardMountProgram.ROOT, parent, HardMountProgram.bytes(entry)));
    if (!intruder.outages.isSilent(owner)) {
      consumed = entry;
    }
  }

  private void onUsing(HardMountProgram intruder) {
    causes.add(this, intruder.nowNs());
    causes.add(Causes.Scope.REMOVALS, intruder.nowNs());
  }

  @Override
  public void judge(HardMountProgram reader) throws Outcome {
    Map<String, Long> rescued = new HashMap<>();
    for (Attributes top :
        reader.find(reader.vfs.options().root(), "lost+found").stream().toList()) {
      addFiles(reader, top.getInode(), rescued);
    }
    for (Map.Entry<String, Moved> each : closed.entrySet()) {
      String file = each.getKey();
      Moved moved = each.getValue();
      Attributes named = reader.find(moved.directory, file).orElse(null);
      if (file.equals(consumed) || (named != null && isWhole(reader, named.getInode(), moved))) {
        continue;
      }
      Check.that(
          rescued.containsKey(file) && isWhole(reader, rescued.get(file), moved),
          "%s was closed, and is neither under its name nor in lost+found",
          file);
      causes.onHarm(file + " is in lost+found", List.of(Causes.Scope.WORK, this));
    }
  }

  private static boolean isWhole(HardMountProgram reader, long inode, Moved moved) throws Outcome {
    return ByteString.copyFrom(reader.readFile(inode)).equals(moved.bytes);
  }

  private static void addFiles(HardMountProgram reader, long directory, Map<String, Long> files)
      throws Outcome {
    for (String entry : reader.list(directory).keySet()) {
      Attributes found = reader.lookup(directory, entry);
      if (found.getType() == FileType.DIRECTORY) {
        addFiles(reader, found.getInode(), files);
      } else {
        files.put(entry, found.getInode());
      }
    }
  }
}
