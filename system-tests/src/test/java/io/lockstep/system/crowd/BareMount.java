package io.lockstep.system.crowd;

import com.google.protobuf.ByteString;
import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountClient;
import io.lockstep.fs.client.MountRules;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.tools.process.Version;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.GetSetConfigs;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.netty.NettyPeers;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * A mount without a kernel, built as {@code MountProcess} builds one, with the calls that a kernel
 * would make. Its calls are thread-safe, but only one program uses its {@link #held} file.
 */
final class BareMount {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final int INBOX_MAX = 65_536;

  /** An open file. */
  record Open(long inode, long handle) {}

  final int index;
  final Messages messages = new Messages(this::transport);
  final SessionReply opened;
  final Vfs vfs;
  private final NettyPeers transport;
  private final MountClient client;
  private volatile MasterSession session;

  /** A file that the mount keeps locked, and the last number that it has written there. */
  Open held;

  long written;

  BareMount(Site site, String volume, int index) throws Outcome {
    this.index = index;
    transport = site.connect(volume + "-" + index, false, this::session, this::onPush);
    session =
        new MasterSession(
            site.masters(),
            messages,
            transport.newAgent(SystemClock.INSTANCE, INBOX_MAX),
            Threads.REAL.hard(),
            new Random());
    opened = session.open(opening(volume, "/mnt/" + index).build(), Await.DEADLINE_NS, List.of());
    client =
        new MountClient(
            session,
            opened,
            ReplicationOptions.DEFAULT,
            BehindRules.PRODUCTION,
            new MountRules() {});
    vfs = client.serve(client.options(root(), false));
  }

  static OpenSession.Builder opening(String volume, String mountPoint) {
    return OpenSession.newBuilder()
        .setVolume(volume)
        .setHost("crowd")
        .setPid(1)
        .setMountPoint(mountPoint)
        .setVersion(Version.TEXT);
  }

  private PeerDirectory transport() {
    return transport;
  }

  private void onPush(String address, Push push) {
    messages.onPush(push);
    if (session != null) {
      session.onPush(push);
    }
  }

  long session() {
    return session == null ? 0 : session.session();
  }

  /** The replica sets of the volume, as the leader has them now. */
  List<SetConfigMessage> sets() throws Outcome {
    Request request =
        Request.newBuilder().setGetSetConfigs(GetSetConfigs.getDefaultInstance()).build();
    return session.ask(request, Await.DEADLINE_NS).getSetConfigs().getSetsList();
  }

  /** Runs a job as a program would, which waits without a deadline until it is killed. */
  void run(Crowd.Job job, BooleanSupplier killed) throws Exception {
    OperationLog.Slot slot = vfs.operations().enlist(killed::getAsBoolean);
    try {
      slot.begin(OperationLog.Kind.OPEN, 0, 0, vfs.clock().nowNs());
      job.run(this);
    } finally {
      vfs.operations().retire(slot);
    }
  }

  void unmount() {
    client.close(lost -> {});
    transport.close();
  }

  /** Goes silent, with all that it holds. */
  void die() {
    transport.close();
  }

  // ---- names

  long root() {
    return opened.getRoot();
  }

  /** Looks up each name of a path. Returns 0 if one is absent. */
  long find(String path) throws Outcome {
    long at = root();
    try {
      for (String name : path.split("/", -1)) {
        at = lookup(at, name);
      }
      return at;
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return 0;
    }
  }

  long lookup(long parent, String name) throws Outcome {
    return vfs.lookup(parent, ByteString.copyFromUtf8(name)).getInode();
  }

  long mkdir(long parent, String name) throws Outcome {
    return vfs.makeDirectory(ROOT, parent, ByteString.copyFromUtf8(name), 0777).getInode();
  }

  /** Returns the number of entries, without the two dots. */
  int list(long directory) throws Outcome {
    AtomicInteger count = new AtomicInteger(-2);
    long handle = vfs.directories().open(directory);
    vfs.directories()
        .read(
            handle,
            0,
            false,
            (name, inode, type, next, attributes) -> {
              count.incrementAndGet();
              return true;
            });
    vfs.directories().release(handle);
    return count.get();
  }

  // ---- files, each of which begins with a number

  Open create(long parent, String name) throws Outcome {
    Files.Created made =
        vfs.files().create(ROOT, parent, ByteString.copyFromUtf8(name), 0666, OpenMode.READ_WRITE);
    return new Open(made.attributes().getInode(), made.handle());
  }

  Open open(long inode, OpenMode mode) throws Outcome {
    return new Open(inode, vfs.files().open(ROOT, inode, mode));
  }

  void write(Open file, long offset, int sizeBytes, long number) throws Outcome {
    vfs.files()
        .write(file.handle, offset, ByteBuffer.allocate(sizeBytes).putLong(0, number), false);
  }

  long read(Open file, long offset) throws Outcome {
    ByteBuffer buffer = ByteBuffer.allocate(Long.BYTES);
    vfs.files().read(file.handle, offset, buffer);
    return buffer.getLong(0);
  }

  void sync(Open file) throws Outcome {
    vfs.files().fsync(file.handle, false);
  }

  void close(Open file) throws Outcome {
    vfs.files().flush(file.handle);
    vfs.files().release(file.handle);
  }

  /** Makes a small file. */
  void put(long parent, String name, long number) throws Outcome {
    Open file = create(parent, name);
    write(file, 0, 512, number);
    close(file);
  }

  /** Makes a file and syncs it, as an editor does. */
  void save(String name) throws Outcome {
    Open file = create(root(), name + "-" + index);
    write(file, 0, 256 << 10, index);
    sync(file);
    close(file);
  }

  /** Writes the next number into the {@link #held} file, and does not sync it. */
  void writeHeld() throws Outcome {
    write(held, 0, Long.BYTES, written + 1);
    written++;
  }

  // ---- locks

  /** As flock(2). */
  ErrorCode lock(Open file, boolean waits) throws Outcome {
    return lock(file, new LockSpec(file.inode, true, file.handle, 0, Long.MAX_VALUE, 1), waits);
  }

  /** As fcntl(2) with F_SETLK. */
  ErrorCode lockByte(Open file, long offset) throws Outcome {
    return lock(file, new LockSpec(file.inode, false, file.handle, offset, offset + 1, 1), false);
  }

  private ErrorCode lock(Open file, LockSpec range, boolean waits) throws Outcome {
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    vfs.locks().set(file.handle, range, LockAction.LOCK_WRITE, waits, done::complete);
    return done.join();
  }
}
