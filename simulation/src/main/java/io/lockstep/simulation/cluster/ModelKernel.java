package io.lockstep.simulation.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.KernelCaches.Name;
import io.lockstep.fs.kernel.KernelWrites;
import io.lockstep.fs.kernel.Write;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.writes.DirectWrite;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Durability;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A model of the names and attributes that Linux keeps of one mount, above the production {@link
 * KernelCaches}. As in fs/fuse/inode.c, a notice voids the answers under way, but only if the
 * kernel has the inode. Only {@link #walk} has a thread id, without which no name is lent.
 *
 * <p>Confined to the thread of the simulation and the fibers of its mount.
 */
public final class ModelKernel {
  private static final int NO_THREAD = 0;
  private static final int WALKER = 1;
  private static final long BEHIND_DOTS = 2;

  private record Dentry(Attributes found, long untilNs) {}

  private record Inode(Attributes attributes, long untilNs, long version) {}

  private final Vfs vfs;
  private final KernelCaches caches;
  final KernelWrites writes;
  private final Runnable delay;
  private final Map<Name, Dentry> dentries = new HashMap<>();
  private final Map<Long, Inode> inodes = new HashMap<>();
  private long version;
  private long evictedVersion;
  private int requests;

  /**
   * @param delay runs after the mount has answered, and before the kernel takes that answer
   */
  public ModelKernel(Vfs vfs, Runnable delay) {
    this.vfs = vfs;
    this.delay = delay;
    KernelCache notices = new KernelCache(new Notices());
    this.caches = new KernelCaches(vfs, notices, 0, () -> false, inodes::containsKey);
    this.writes = new KernelWrites(vfs, caches, new KernelWrites.Notes() {});
  }

  /** Begins with what an earlier process of the mount has told the kernel. */
  void inherit(ModelKernel former) {
    dentries.putAll(former.dentries);
    inodes.putAll(former.inodes);
    version = former.version;
  }

  /**
   * stat(2) of a path. The kernel checks the mode of each directory before it uses a name there.
   */
  Attributes walk(long from, List<ByteString> path) throws Outcome {
    Getattr getattr = node -> caches.attributes(WALKER, node, false);
    Attributes found = stat(from, getattr, delay);
    for (ByteString name : path) {
      found = stat(lookup(WALKER, found.getInode(), name).getInode(), getattr, delay);
    }
    return found;
  }

  /** As {@link Files#write}, by root. The model has no pages, so each write bypasses them. */
  public long write(long handle, long offset, ByteBuffer bytes, boolean sync) throws Outcome {
    return write(handle, offset, bytes, DirectWrite.durability(sync));
  }

  /** The same, and tells O_DSYNC from O_SYNC. */
  public long write(long handle, long offset, ByteBuffer bytes, Durability durability)
      throws Outcome {
    return writes.write(request(handle, offset, bytes), bytes, durability, null, () -> {});
  }

  Write request(long handle, long offset, ByteBuffer bytes) throws Outcome {
    long node = caches.node(vfs.files().inode(handle));
    long start = Math.max(0, offset);
    Range range = new Range(start, start + bytes.remaining());
    return new Write(NO_THREAD, node, handle, range, Write.Route.DIRECT, offset == Files.APPEND);
  }

  /** Lists a directory with READDIRPLUS. */
  public List<ByteString> list(long directory) throws Outcome {
    long asked = ask();
    Map<ByteString, Long> entries = new LinkedHashMap<>();
    long handle = vfs.directories().open(directory);
    try {
      vfs.directories()
          .read(
              handle,
              BEHIND_DOTS,
              false,
              (name, inode, _, _, _) -> {
                entries.put(name, inode);
                return true;
              });
    } finally {
      vfs.directories().release(handle);
    }
    long parent = caches.node(directory);
    Map<Name, Answer> answers = new LinkedHashMap<>();
    entries.forEach((name, inode) -> {
      Answer answer = caches.listed(parent, name, inode);
      if (answer != null) {
        answers.put(new Name(parent, name), answer);
      }
    });
    delay.run();
    answers.forEach((name, answer) -> takeEntry(name, answer, asked));
    return List.copyOf(entries.keySet());
  }

  /** Follows a name. Returns the attributes with which the kernel has found it. */
  public Attributes lookup(long directory, ByteString called) throws Outcome {
    return lookup(NO_THREAD, directory, called);
  }

  private Attributes lookup(int thread, long directory, ByteString called) throws Outcome {
    Name name = new Name(caches.node(directory), called);
    Dentry kept = dentries.get(name);
    if (kept != null && kept.untilNs > nowNs()) {
      return kept.found;
    }
    long asked = ask();
    Answer answer = caches.lookup(thread, name.parent(), called);
    delay.run();
    takeEntry(name, answer, asked);
    return answer.attributes();
  }

  /** fstat(2). */
  public Attributes stat(long inode) throws Outcome {
    return stat(inode, node -> caches.attributes(NO_THREAD, node, false), delay);
  }

  /**
   * The same for a file that may be open to write. It leaves out the notices about sizes and pages,
   * which need real threads.
   */
  public Attributes statWithoutPages(long inode, Runnable answerDelay) throws Outcome {
    return stat(
        inode,
        node -> {
          Attributes shown = vfs.attributes(inode);
          return new Answer(node, shown, 0, vfs.cacheTimeouts().lend(shown) / 1e9);
        },
        answerDelay);
  }

  /** What fstat(2) would show without a request, or null. */
  @Nullable Attributes keptAttributes(long inode) {
    Inode kept = inodes.get(caches.node(inode));
    return kept != null && kept.untilNs > nowNs() ? kept.attributes : null;
  }

  private interface Getattr {
    Answer of(long node) throws Outcome;
  }

  private Attributes stat(long inode, Getattr getattr, Runnable answerDelay) throws Outcome {
    long node = caches.node(inode);
    // A descriptor keeps its inode in the kernel.
    inodes.putIfAbsent(node, new Inode(Attributes.getDefaultInstance(), nowNs(), ++version));
    Inode kept = inodes.get(node);
    if (kept.untilNs > nowNs()) {
      return kept.attributes;
    }
    long asked = ask();
    Answer answer = getattr.of(node);
    answerDelay.run();
    takeAttributes(answer, asked);
    return answer.attributes();
  }

  /** Forgets a name that a program of this mount has replaced. */
  public void onReplaced(long directory, ByteString name) {
    dentries.remove(new Name(caches.node(directory), name));
  }

  /** Forgets everything. From Linux 6.13 on, that also voids the answers under way. */
  public void evict() {
    dentries.clear();
    inodes.clear();
    evictedVersion = ++version;
  }

  /** How often the kernel has asked the mount. */
  int requests() {
    return requests;
  }

  private long ask() {
    requests++;
    return version;
  }

  private void takeEntry(Name name, Answer answer, long asked) {
    dentries.put(name, new Dentry(answer.attributes(), after(answer.nameSeconds())));
    takeAttributes(answer, asked);
  }

  private void takeAttributes(Answer answer, long asked) {
    Inode kept = inodes.get(answer.node());
    if (kept == null || kept.version <= asked) {
      double seconds = evictedVersion <= asked ? answer.attributeSeconds() : 0;
      inodes.put(answer.node(), new Inode(answer.attributes(), after(seconds), ++version));
    }
  }

  private long after(double seconds) {
    return nowNs() + (long) (seconds * 1e9);
  }

  private long nowNs() {
    return vfs.clock().nowNs();
  }

  private final class Notices implements KernelCache.Invalidation {
    @Override
    public void attributes(long node) {
      inodes.computeIfPresent(node, (_, kept) -> new Inode(kept.attributes, nowNs(), ++version));
    }

    @Override
    public void pages(long node, Range pages) {
      attributes(node);
    }

    @Override
    public void size(long node, long atLeast) {
      attributes(node);
    }
  }
}
