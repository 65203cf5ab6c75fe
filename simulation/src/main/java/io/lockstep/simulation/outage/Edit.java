package io.lockstep.simulation.outage;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.FileModel.Kind;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/** One change of a file's bytes. Immutable. */
record Edit(Kind kind, int offset, int length, byte value, boolean sync) {
  private static final int SIZE_MAX = 20_000;

  /**
   * @param plain whether it must be a write that the mount may buffer
   */
  static Edit any(Random chance, int size, int value, boolean plain) {
    Kind kind = chance.nextBoolean() ? Kind.APPEND : Kind.WRITE;
    if (!plain && chance.nextBoolean()) {
      kind =
          chance.nextBoolean()
              ? Kind.TRUNCATE
              : List.of(Kind.values()).get(chance.nextInt(Kind.values().length));
    }
    int length = 1 + chance.nextInt(chance.nextInt(plain ? 12 : 3) == 0 ? 6_000 : 300);
    return new Edit(
        size > SIZE_MAX && kind == Kind.APPEND ? Kind.WRITE : kind,
        chance.nextInt(Math.min(SIZE_MAX, size + 300)),
        length,
        (byte) value,
        !plain && chance.nextInt(6) == 0);
  }

  byte[] applyTo(byte[] before) {
    int start = kind == Kind.APPEND ? before.length : offset;
    int end = start + length;
    int size =
        switch (kind) {
          case TRUNCATE -> end;
          case PUNCH -> before.length;
          case WRITE, APPEND, ALLOCATE, ZERO -> Math.max(end, before.length);
        };
    byte[] after = Arrays.copyOf(before, size);
    if (kind != Kind.TRUNCATE && kind != Kind.ALLOCATE) {
      Arrays.fill(after, Math.min(start, size), Math.min(end, size), isWrite() ? value : 0);
    }
    return after;
  }

  /** An fallocate goes piece by piece, so {@code other} may come between two of its steps. */
  List<byte[]> interruptedBy(Edit other, byte[] before, int pieceBytes) {
    List<byte[]> results = new ArrayList<>();
    if (pieceBytes == 0 || isWrite() || kind == Kind.TRUNCATE) {
      return results;
    }
    for (int done = pieceBytes - offset % pieceBytes; done < length; done += pieceBytes) {
      Edit first = new Edit(kind, offset, done, value, sync);
      Edit rest = new Edit(kind, offset + done, length - done, value, sync);
      results.add(rest.applyTo(other.applyTo(first.applyTo(before))));
    }
    return results;
  }

  boolean isWrite() {
    return kind == Kind.WRITE || kind == Kind.APPEND;
  }

  void make(HardMountProgram program, long handle) throws Outcome {
    long inode = program.files.inode(handle);
    program.run(
        this + " of inode " + inode,
        () -> {
          if (isWrite()) {
            byte[] bytes = new byte[length];
            Arrays.fill(bytes, value);
            program
                .mount
                .kernel(() -> {})
                .write(
                    handle,
                    kind == Kind.APPEND ? Files.APPEND : offset,
                    ByteBuffer.wrap(bytes),
                    sync);
          } else if (kind == Kind.TRUNCATE) {
            program.onTruncating();
            program.vfs.setAttributes(
                HardMountProgram.ROOT,
                inode,
                handle,
                new AttributeChange().size((long) offset + length));
          } else {
            boolean punch = kind == Kind.PUNCH;
            program.files.allocate(
                handle, offset, length, /* keepSize= */ punch, punch, kind == Kind.ZERO);
          }
        });
  }

  /** Fails unless each byte is that of one of the states, and the size lies between theirs. */
  static void requireMixOf(List<byte[]> states, byte[] found, String problem) {
    if (states.stream().anyMatch(state -> Arrays.equals(state, found))) {
      return;
    }
    boolean fits =
        states.stream().anyMatch(state -> state.length <= found.length)
            && states.stream().anyMatch(state -> state.length >= found.length);
    for (int at = 0; fits && at < found.length; at++) {
      fits = explains(states, at, found[at]);
    }
    if (!fits) {
      throw wrong(states, found, problem);
    }
  }

  static void requireOneOf(List<byte[]> states, byte[] found, String problem) {
    if (states.stream().noneMatch(state -> Arrays.equals(state, found))) {
      throw wrong(states, found, problem);
    }
  }

  private static AssertionError wrong(List<byte[]> states, byte[] found, String problem) {
    return new AssertionError(
        problem
            + ":\n    found "
            + FileModel.describe(found)
            + "\n    first "
            + FileModel.describe(states.getFirst())
            + "\n    last  "
            + FileModel.describe(states.getLast()));
  }

  private static boolean explains(List<byte[]> states, int at, byte found) {
    for (byte[] state : states) {
      if (found == (at < state.length ? state[at] : 0)) {
        return true;
      }
    }
    return false;
  }
}
