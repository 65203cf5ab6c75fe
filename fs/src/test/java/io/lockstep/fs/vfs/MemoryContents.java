package io.lockstep.fs.vfs;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.calls.Contents;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.TokenMessage;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;

/**
 * Bytes of files in memory; sizes go to the master at once. Guarded by the monitor of each file.
 */
public final class MemoryContents implements Contents {
  private static final ByteBuffer GATE = ByteBuffer.wrap("gate".getBytes(US_ASCII));
  private static final long GATE_WAIT_MS = 1_000;
  private static final int GATE_WAITS_MAX = 30;
  private static final long TIMEOUT_NS = 1_000_000_000L;
  private static final TokenMessage TOKEN =
      TokenMessage.newBuilder().setTerm(1).setSequence(1).build();

  private final MemoryMaster master;
  private final ConcurrentHashMap<Long, MemoryFile> files = new ConcurrentHashMap<>();
  private final Runnable afterRead;
  private final AtomicBoolean outdated = new AtomicBoolean();

  public MemoryContents(MemoryMaster master) {
    this(master, () -> {});
  }

  /**
   * @param afterRead what another mount does when a read has been answered
   */
  MemoryContents(MemoryMaster master, Runnable afterRead) {
    this.master = master;
    this.afterRead = afterRead;
  }

  @Override
  public FileContent open(Attributes attributes) {
    return files.computeIfAbsent(attributes.getInode(), MemoryFile::new);
  }

  @Override
  public Attributes overlay(Attributes fromMaster) {
    MemoryFile file = files.get(fromMaster.getInode());
    return file == null ? fromMaster : file.withHeldValues(fromMaster);
  }

  @Override
  public int readObject(FileId object, long offset, ByteBuffer target) throws Outcome {
    MemoryFile file = files.get(object.inode());
    return file == null ? 0 : file.read(offset, target);
  }

  @Override
  public Map<Long, byte[]> readObjects(long set, Map<Long, Integer> sizes) throws Outcome {
    Map<Long, byte[]> read = new HashMap<>();
    for (long inode : sizes.keySet()) {
      read.put(inode, new byte[sizes.get(inode)]);
      readObject(new FileId(inode, set), 0, ByteBuffer.wrap(read.get(inode)));
    }
    return read;
  }

  /** The next check of an epoch finds that the member may have been out of step. */
  public void outdateNextRead() {
    outdated.set(true);
  }

  @Override
  public LongPredicate watchEpoch(long set) {
    return epoch -> !outdated.getAndSet(false);
  }

  private final class MemoryFile implements FileContent {
    private final long inode;
    private ByteBuffer bytes = ByteBuffer.allocateDirect(4096);
    private int size;

    MemoryFile(long inode) {
      this.inode = inode;
    }

    @Override
    public long inode() {
      return inode;
    }

    @Override
    public synchronized long knownSize() {
      return size;
    }

    @Override
    public Descriptor newDescriptor(boolean direct) {
      return new Descriptor(direct, 0);
    }

    /** A file that begins with this word is read when somebody has written another one there. */
    private void awaitGate() throws Outcome {
      try {
        for (int i = 0; bytes.slice(0, GATE.capacity()).equals(GATE); i++) {
          if (i == GATE_WAITS_MAX) {
            throw new Outcome(ErrorCode.TIMED_OUT, "nobody opened the gate");
          }
          wait(GATE_WAIT_MS);
        }
      } catch (InterruptedException e) {
        throw new Outcome(ErrorCode.CLOSING, "interrupted");
      }
    }

    @Override
    public synchronized int read(long offset, ByteBuffer target) throws Outcome {
      awaitGate();
      int count = (int) Math.max(0, Math.min(target.remaining(), size - offset));
      if (count > 0) {
        target.put(bytes.slice((int) offset, count));
      }
      afterRead.run();
      return count;
    }

    /** It has no holes but the end. */
    @Override
    public synchronized long seek(long offset, boolean hole) throws Outcome {
      // A file of zeros is one hole, and other files have none.
      boolean zeros = IntStream.range(0, bytes.capacity()).allMatch(i -> bytes.get(i) == 0);
      if (offset >= size || (zeros && !hole)) {
        throw new Outcome(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, "");
      }
      return hole && !zeros ? size : offset;
    }

    @Override
    public synchronized long write(
        long offset, ByteBuffer source, Durability durability, Descriptor d) throws Outcome {
      long at = offset < 0 ? size : offset;
      int end = (int) at + source.remaining();
      grow(end);
      bytes.put((int) at, source, source.position(), source.remaining());
      notifyAll();
      size = Math.max(size, end);
      refresh();
      return at;
    }

    private void grow(int end) {
      if (end > bytes.capacity()) {
        ByteBuffer grown = ByteBuffer.allocateDirect(Math.max(end, 2 * bytes.capacity()));
        bytes.clear();
        grown.put(bytes);
        bytes = grown;
      }
    }

    /** What a post-op tells the master, here after each change. */
    private void refresh() throws Outcome {
      Timestamp now = Convert.timestamp(SystemClock.INSTANCE.wallTimeNs());
      RefreshInodes.Update update =
          RefreshInodes.Update.newBuilder()
              .setInode(inode)
              .setToken(TOKEN)
              .setSize(size)
              .setMtime(now)
              .setCtime(now)
              .build();
      RefreshInodes.Builder refresh = RefreshInodes.newBuilder().addUpdates(update);
      master.mutate(Request.newBuilder().setRefreshInodes(refresh), TIMEOUT_NS);
    }

    @Override
    public synchronized Attributes truncate(long newSize, Caller caller) throws Outcome {
      return setAttributes(
          SetAttributes.newBuilder().setInode(inode).setCaller(caller).setSize(newSize).build(),
          newDescriptor(false));
    }

    private void cut(int newSize) {
      grow(newSize);
      for (int i = Math.min(size, newSize); i < Math.max(size, newSize); i++) {
        bytes.put(i, (byte) 0);
      }
      size = newSize;
    }

    @Override
    public synchronized Attributes setAttributes(SetAttributes request, Descriptor d)
        throws Outcome {
      SetAttributes.Builder set = request.toBuilder();
      if (request.hasSize()) {
        cut((int) request.getSize());
        set.setToken(TOKEN);
      }
      return master
          .mutate(Request.newBuilder().setSetAttributes(set), TIMEOUT_NS)
          .getAttributes()
          .getAttributes();
    }

    @Override
    public synchronized void allocate(
        long offset, long length, boolean keepSize, boolean punch, boolean zero, Descriptor d)
        throws Outcome {
      int end = (int) (offset + length);
      grow(end);
      if (punch || zero) {
        for (int i = (int) offset; i < end; i++) {
          bytes.put(i, (byte) 0);
        }
      }
      if (!keepSize) {
        size = Math.max(size, end);
      }
      refresh();
    }

    @Override
    public void flush(Descriptor descriptor) {}

    @Override
    public void fsync(Descriptor descriptor, boolean times) {}

    @Override
    public synchronized Attributes withHeldValues(Attributes fromMaster) {
      return fromMaster.toBuilder().setSize(size).build();
    }

    @Override
    public void close(Descriptor descriptor) {}
  }
}
