package io.lockstep.simulation.watched;

import static io.lockstep.simulation.cluster.ModelPages.PAGE_BYTES;
import static io.lockstep.simulation.watched.Program.ROOT;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.ModelPages;
import io.lockstep.simulation.watched.Node.Place;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Timestamp;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;

/** The calls of a program on one file. Confined to its fiber. */
final class ContentCalls {
  /** With tiny segments, a page is a piece. */
  private static final int SPAN_BYTES = 3 * PAGE_BYTES;

  private final Program program;
  private final Vfs vfs;
  private final Random chance;
  private final ModelPages pages;
  private Node file;
  private long handle = Files.NO_HANDLE;

  ContentCalls(Program program) {
    this.program = program;
    this.vfs = program.vfs;
    this.chance = program.chance;
    this.pages = program.mount.pages();
  }

  /** Creates, rewrites or changes the file, and perhaps syncs it and renames it over another. */
  void edit(Place place) throws Outcome {
    if (tryFind(place)) {
      open(new OpenMode(true, true, false, chance.nextInt(3) == 0, chance.nextInt(8) == 0));
    } else {
      create(place);
    }
    whileOpen(() -> {
      for (int left = 1 + chance.nextInt(6); left > 0; left--) {
        program.pause();
        callAny(place);
      }
      if (chance.nextInt(3) == 0) {
        fsync();
      }
    });
    if (file != null && chance.nextInt(6) == 0) {
      program.pause();
      new NameCalls(program).rename(place, file, program.anyPlace());
    }
  }

  /** Makes a file as tar does. */
  void extract(Place place) throws Outcome {
    create(place);
    whileOpen(() -> {
      program.hurry();
      write(0, false);
      if (chance.nextBoolean()) {
        program.hurry();
        setTimes();
      }
    });
  }

  /** Keeps reading the file. */
  void follow(Place place) throws Outcome {
    if (tryFind(place)) {
      open(OpenMode.READ);
    }
    whileOpen(() -> {
      for (int left = 1 + chance.nextInt(6); left > 0; left--) {
        program.stat(file);
        read();
        program.pause();
      }
    });
  }

  void changeByName(Place place) throws Outcome {
    if (tryFind(place)) {
      program.unlessRemoved(file, chance.nextBoolean() ? this::truncate : this::setTimes);
    }
  }

  /** Sets the times, by name or as touch does. */
  void touch(Place place) throws Outcome {
    if (tryFind(place) && chance.nextBoolean()) {
      open(OpenMode.READ_WRITE);
      whileOpen(this::setTimes);
    } else if (file != null) {
      program.unlessRemoved(file, this::setTimes);
    }
  }

  private boolean tryFind(Place place) throws Outcome {
    Node found = program.lookup(place);
    file = found != null && found.isRegular() ? found : null;
    return file != null;
  }

  private void callAny(Place place) throws Outcome {
    switch (chance.nextInt(16)) {
      case 0, 1, 2 -> write(Files.APPEND, chance.nextInt(8) == 0);
      case 3, 4, 5 -> write(anyOffset(), chance.nextInt(8) == 0);
      case 6 -> truncate();
      case 7 -> allocate();
      case 8 -> setTimes();
      case 9 -> new NameCalls(program).chmod(file);
      case 10 -> new NameCalls(program).link(file, program.anyPlace());
      case 11 -> fsync();
      case 12 -> program.stat(file);
      case 13 -> program.list(place.directory());
      default -> read();
    }
  }

  private void create(Place place) throws Outcome {
    if (place.node() != null) {
      return;
    }
    Node made = program.stage.newNode(false);
    OpenMode mode = new OpenMode(true, true, chance.nextBoolean(), false, false);
    new ModelledCall(program, "create " + place + " as " + made.label)
        .names(place, made)
        .maybeBehind()
        .tryRun(() -> {
          Files.Created created =
              vfs.files()
                  .create(ROOT, place.directory().inode, place.name(), made.mode.newest(), mode);
          made.inode = created.attributes().getInode();
          program.scene.add(made);
          file = made;
          handle = created.handle();
          pages.onOpened(made.inode, false);
        });
  }

  private void open(OpenMode mode) throws Outcome {
    Program.Call open =
        () -> {
          handle = vfs.files().open(ROOT, file.inode, mode);
          pages.onOpened(file.inode, vfs.files().tryKeepPages(handle));
        };
    program.unlessRemoved(
        file, mode.truncate() ? () -> changeBytes("open with O_TRUNC", Content.EMPTY, open) : open);
  }

  /** Does nothing if the file was not opened. */
  private void whileOpen(Program.Call calls) throws Outcome {
    if (handle == Files.NO_HANDLE) {
      return;
    }
    try {
      calls.run();
      vfs.files().flush(handle);
    } catch (Outcome e) {
      release();
      throw e;
    }
    release();
  }

  private void release() throws Outcome {
    pages.onClosed(file.inode);
    vfs.files().release(handle);
  }

  private int anyOffset() {
    return switch (chance.nextInt(4)) {
      case 0 -> 0;
      case 1 -> PAGE_BYTES * chance.nextInt(SPAN_BYTES / PAGE_BYTES);
      default -> chance.nextInt(SPAN_BYTES);
    };
  }

  private int anyLength() {
    return 1 + chance.nextInt(chance.nextBoolean() ? 100 : 2 * PAGE_BYTES);
  }

  private void changeBytes(String what, Content after, Program.Call call) throws Outcome {
    new ModelledCall(program, what + " of " + file)
        .writes(file, after)
        .tryRun(() -> {
          call.run();
          pages.drop(file.inode);
        });
  }

  private void write(long offset, boolean sync) throws Outcome {
    Content before = file.content.newest();
    byte[] bytes = new byte[anyLength()];
    Arrays.fill(bytes, (byte) chance.nextInt(1, Byte.MAX_VALUE));
    int start = offset == Files.APPEND ? before.size() : (int) offset;
    int end = start + bytes.length;
    changeBytes(
        (offset == Files.APPEND ? "append " : "write ") + bytes[0] + " to " + start + ".." + end,
        before.grown(end).filled(start, end, bytes[0]),
        () -> vfs.files().write(handle, offset, ByteBuffer.wrap(bytes), sync));
  }

  private void truncate() throws Outcome {
    int size = anyOffset();
    new ModelledCall(program, "truncate " + file + " to " + size)
        .writes(file, file.content.newest().truncated(size))
        .maybeRunAndJudge(
            file,
            () -> {
              Attributes after =
                  vfs.setAttributes(ROOT, file.inode, handle, new AttributeChange().size(size));
              pages.drop(file.inode);
              return after;
            });
  }

  private void allocate() throws Outcome {
    Content before = file.content.newest();
    int offset = anyOffset();
    int end = offset + anyLength();
    boolean punch = offset < before.size() && chance.nextInt(3) == 0;
    boolean zero = !punch && chance.nextBoolean();
    boolean keepSize = punch || chance.nextInt(3) == 0;
    Content sized = before.grown(keepSize ? 0 : end);
    changeBytes(
        (punch ? "punch " : zero ? "zero " : "allocate ")
            + offset
            + ".."
            + end
            + (keepSize ? " within the size" : ""),
        punch || zero ? sized.filled(offset, end, (byte) 0) : sized,
        () -> vfs.files().allocate(handle, offset, end - offset, keepSize, punch, zero));
  }

  /** Sets the present time, or one in the past or the future. */
  private void setTimes() throws Outcome {
    Timestamp time =
        chance.nextInt(3) == 0 ? null : Convert.timestamp(chance.nextLong(Long.MAX_VALUE / 2));
    AttributeChange times =
        time == null
            ? new AttributeChange().atimeNow().mtimeNow()
            : new AttributeChange().atime(time).mtime(time);
    ModelledCall change =
        new ModelledCall(
                program,
                "set the times of " + file + " to " + (time == null ? "now" : Convert.nanos(time)))
            .modifies(file, time)
            .setsTime(file.atime, time);
    change.maybeRunAndJudge(file, () -> vfs.setAttributes(ROOT, file.inode, times));
  }

  private void fsync() throws Outcome {
    new ModelledCall(program, "fsync " + file)
        .keeps(file.content)
        .tryRun(() -> {
          vfs.files().fsync(handle, chance.nextBoolean());
          file.content.onSynced(program.mount);
        });
  }

  /** Reads a few pages, which the kernel keeps. */
  private void read() throws Outcome {
    int offset = PAGE_BYTES * chance.nextInt(1 + file.content.newest().size() / PAGE_BYTES);
    byte[] found = new byte[PAGE_BYTES * (chance.nextBoolean() ? 1 : 4)];
    Witness witness = program.witness("read");
    ModelPages.Read read = pages.beginRead(file.inode);
    int count = vfs.files().read(handle, offset, ByteBuffer.wrap(found));
    witness.bytes(file, offset, found, count);
    read.end(offset, Arrays.copyOf(found, count));
  }
}
