package io.lockstep.fs.handover;

import com.google.protobuf.ByteString;
import io.lockstep.core.Range;
import io.lockstep.fs.fuse.KernelRequest;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.wire.message.KeptEntry;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a successor does before it opens its session: waits for the end of its predecessor, finds
 * the requests that the kernel waits for, and drops the kernel's pages. Confined to the main
 * thread.
 */
final class Takeover {
  private static final Logger LOG = LoggerFactory.getLogger(Takeover.class);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(5);
  private static final long END_NS = TimeUnit.SECONDS.toNanos(20);

  /** As in a recall: dirty pages of a shared mapping cannot go before the next lease. */
  private static final long MAPPED_NS = TimeUnit.SECONDS.toNanos(1);

  /** The session has to be replaced before its life is over. */
  private static final long DROP_NS = TimeUnit.SECONDS.toNanos(3);

  /** A request that so many processes have died over may be what kills them. */
  private static final int TRIES_MAX = 3;

  private final StateMemory memory;
  private final EntryLog log;
  private final KernelLink device;
  private final List<RequestSlot> full = new ArrayList<>();
  private final Deque<RequestSlot> empty = new ArrayDeque<>();

  /**
   * What an earlier process has left. Immutable.
   *
   * @param slots those with a request that the kernel waits for
   * @param deferred the requests for locks that it waits for
   * @param init its first request
   * @param undropped the files of which it may still have pages
   */
  record Left(
      List<RequestSlot> slots, List<ByteString> deferred, ByteString init, Set<Long> undropped) {
    static final Left NOTHING = new Left(List.of(), List.of(), ByteString.EMPTY, Set.of());

    /** Whether stores through a mapping of this file may still arrive. */
    boolean mayHaveStores(long inode) {
      return undropped.contains(inode)
          || slots.stream()
              .anyMatch(slot -> slot.request.isMappedWrite() && slot.request.node() == inode);
    }
  }

  Takeover(StateMemory memory, EntryLog log, KernelLink device) {
    this.memory = memory;
    this.log = log;
    this.device = device;
  }

  /**
   * Asks the predecessor to end, if it lives, and waits until it cannot touch the state memory any
   * more.
   */
  static void awaitTurn(StateMemory memory) throws IOException {
    long pid = ProcessHandle.current().pid();
    long server = memory.server().get();
    memory.successor().set(pid);
    for (long startNs = System.nanoTime(); !hasEnded(server); LockSupport.parkNanos(POLL_NS)) {
      if (memory.successor().get() != pid || System.nanoTime() - startNs > END_NS) {
        throw new IOException(
            "process "
                + server
                + " goes on serving the mount: lockstep doctor shows what it waits for");
      }
    }
    // The successor of a keeper that was killed may meet that of the next keeper here.
    if (!memory.server().trySet(server, pid)) {
      throw new IOException("process " + memory.server().get() + " has taken over the mount");
    }
    memory.successor().set(0);
    memory.predecessors().set(memory.predecessors().get() + 1);
  }

  /**
   * A killed thread that drops pages may sleep in the kernel until the successor answers a read. It
   * never runs code of its process again, so it does not count.
   */
  static boolean hasEnded(long pid) {
    String[] threads = new File("/proc/" + pid + "/task").list();
    return threads == null || Stream.of(threads).allMatch(thread -> hasEnded(pid, thread));
  }

  private static boolean hasEnded(long pid, String thread) {
    try {
      String stat = Files.readString(Path.of("/proc/" + pid, "task", thread, "stat"));
      return stat.contains("(fuse-invalidate") || stat.contains(") Z ") || stat.contains(") X ");
    } catch (IOException _) {
      return true;
    }
  }

  Left run() throws IOException {
    device.block();
    ByteString init = ByteString.EMPTY;
    Map<Long, ByteString> deferred = new LinkedHashMap<>();
    for (KeptEntry entry : log.entries(KeptEntry.BodyCase.REQUEST)) {
      KernelRequest request = KernelRequest.of(entry.getRequest());
      if (request.opcode() == KernelRequest.INIT) {
        init = entry.getRequest();
      } else if (device.isAwaited(request)) {
        deferred.put(request.unique(), entry.getRequest());
      } else {
        log.remove(entry);
      }
    }
    findRequests(deferred.keySet());
    Set<Long> undropped = dropPages();
    // Asking once more brings back the interrupts that were received meanwhile.
    deferred.values().forEach(request -> device.isAwaited(KernelRequest.of(request)));
    full.forEach(slot -> device.isAwaited(slot.request));
    LOG.info("taking over {} requests, and {} for locks", full.size(), deferred.size());
    return new Left(full, List.copyOf(deferred.values()), init, undropped);
  }

  /**
   * A full slot proves nothing: its request may have been answered, or have failed while the kernel
   * copied it.
   */
  private void findRequests(Set<Long> deferred) {
    for (int index = 0; index < StateMemory.SLOTS; index++) {
      RequestSlot slot = memory.slot(index);
      if (slot.isEmpty()
          || deferred.contains(slot.request.unique())
          || !device.isAwaited(slot.request)) {
        vacate(slot);
        continue;
      }
      forgetHandleOf(slot.request);
      if (slot.tries.get() < TRIES_MAX) {
        full.add(slot);
      } else {
        LOG.warn(
            "{} processes have died over a request of kind {}: it fails",
            TRIES_MAX,
            slot.request.opcode());
        device.refuse(slot.request);
        vacate(slot);
      }
    }
  }

  private void vacate(RequestSlot slot) {
    slot.clear();
    slot.retire();
    empty.add(slot);
  }

  /** The kernel never got the handle that an unanswered request has opened. */
  private void forgetHandleOf(KernelRequest request) {
    log.entries(KeptEntry.BodyCase.HANDLE).stream()
        .filter(entry -> entry.getHandle().getRequest() == request.unique())
        .forEach(log::remove);
  }

  /**
   * Drops the pages of all open files, before the new session ends their leases (P12). Pages of
   * waiting requests are locked and have to be spared, so this receives all requests that have
   * queued. Returns the files that were not done in time.
   */
  private Set<Long> dropPages() throws IOException {
    Set<Long> undropped = ConcurrentHashMap.newKeySet();
    undropped.addAll(log.openFiles());
    Map<Long, WaitingRequests> spared = new HashMap<>();
    KernelCache cache = new KernelCache(device);
    cache.start();
    long startNs = System.nanoTime();
    do {
      receiveQueued();
      for (long inode : undropped) {
        WaitingRequests waiting =
            new WaitingRequests(
                ranges(inode, KernelRequest.READ), ranges(inode, KernelRequest.WRITE));
        if (!waiting.equals(spared.get(inode))
            && cache.drop(inode, waiting, () -> undropped.remove(inode))) {
          spared.put(inode, waiting);
        }
      }
      LockSupport.parkNanos(POLL_NS);
    } while (isWorthWaiting(undropped, System.nanoTime() - startNs));
    Set<Long> late = Set.copyOf(undropped);
    // Not on this thread: some of its threads may wait for the answers of this process.
    new Thread(cache::stop, "fuse-handover-pages").start();
    return late;
  }

  /** Several writes to the pages of one file wait only if they come from a mapping. */
  private boolean isWorthWaiting(Set<Long> undropped, long waitedNs) {
    return undropped.stream()
        .anyMatch(inode ->
            waitedNs < (ranges(inode, KernelRequest.WRITE).size() > 1 ? MAPPED_NS : DROP_NS));
  }

  /** Takes the requests that have queued. A mount on a block device ends with one of them. */
  void receiveQueued() throws IOException {
    while (!empty.isEmpty() && device.tryReceive(empty.peek())) {
      if (empty.peek().request.opcode() == KernelRequest.DESTROY) {
        device.refuse(empty.peek().request);
        throw new Device.Unmounted();
      }
      if (empty.peek().request.needsAnswer()) {
        full.add(empty.poll());
      } else {
        empty.peek().clear();
      }
    }
  }

  private List<Range> ranges(long node, int opcode) {
    return full.stream()
        .map(slot -> slot.request)
        .filter(
            request -> request.node() == node && request.opcode() == opcode && request.usesPages())
        .map(KernelRequest::range)
        .toList();
  }
}
