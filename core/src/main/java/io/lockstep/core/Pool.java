package io.lockstep.core;

/**
 * Lists what a user or client can make a process keep in memory. Each pool has a part of the heap,
 * or of the direct memory, so more of that raises all limits. {@link Shares} keeps one party from
 * taking a whole pool. Immutable.
 */
public enum Pool {
  /** Cached names and attributes. The least recently used ones make room, so nobody is refused. */
  CACHED_NAMES(Owner.MOUNT, 20, 1),

  /** Handles of regular files, shared among uids. Beyond its share, a uid gets ENFILE. */
  OPEN_FILES(Owner.MOUNT, 20, 1_350),

  /** The same for directories. */
  OPEN_DIRECTORIES(Owner.MOUNT, 1, 200),

  /** Pages of listings in open directories. The least recently used ones make room. */
  LISTED_PAGES(Owner.MOUNT, 2, 1),

  /** Files with a lease or unfinished work. Idle ones make room, and new ones wait for that. */
  ACTIVE_FILES(Owner.MOUNT, 25, 5_300),

  /** Locked ranges, shared among uids. Beyond its share, a uid gets ENOLCK. */
  MOUNT_LOCKS(Owner.MOUNT, 10, 80),

  /** The same for requests that lockd has not decided yet. */
  MOUNT_LOCK_WAITS(Owner.MOUNT, 2, 840),

  /** Locked ranges, shared among sessions. Beyond its share, a session gets ENOLCK. */
  LOCKD_LOCKS(Owner.MASTER, 14, 80),

  /** The same for requests that wait for a lock. */
  LOCKD_LOCK_WAITS(Owner.MASTER, 2, 450),

  /** Frames of 128 KiB or more, until they are answered. Without room, they wait (P46). */
  LARGE_FRAMES(Owner.SERVER_DIRECT, 18, 1),

  /** The same for frames above 20 KiB. */
  MEDIUM_FRAMES(Owner.SERVER_DIRECT, 3, 1),

  /** Answers to reads of 128 KiB or more, until they are sent. Without room, the reads wait. */
  LARGE_ANSWERS(Owner.SERVER_DIRECT, 14, 1),

  /** The same for reads above 20 KiB. */
  MEDIUM_ANSWERS(Owner.SERVER_DIRECT, 3, 1),

  /** Relayed payloads, until their writes are done (P44). Without room, a mount sends each copy. */
  RELAYED_PAYLOADS(Owner.SERVER_DIRECT, 18, 1 << 20),

  /** The objects that unanswered syncs and post-ops of mounts name. */
  NAMED_OBJECTS(Owner.STORAGE, 10, 256),

  /** Objects that mounts have written, until their post-ops. */
  DIRTY_OBJECTS(Owner.STORAGE, 35, 1_000),

  /** Leased files. Each further mount that leases the same file counts as a third. */
  FILE_LEASES(Owner.MASTER, 28, 860),

  /** Requests that wait for the lease of a file. */
  LEASE_WAITERS(Owner.MASTER, 2, 1_000),

  /** The ids of ended leases (P4). The oldest ones make room, so nobody is refused. */
  ENDED_LEASES(Owner.MASTER, 6, 112),

  /** Leased directories. Each further mount that leases the same directory counts as a half. */
  DIRECTORY_LEASES(Owner.MASTER, 11, 300),

  /** Changes that wait for other mounts to release a directory. */
  WAITING_CHANGES(Owner.MASTER, 2, 1_000),

  /**
   * Sessions with their reports. As many again may have expired, and wait for a reclaiming session
   * (P32).
   */
  SESSIONS(Owner.MASTER, 3, 3 << 10),

  /** The files that sessions have open, besides those that they only keep for a lease. */
  OPEN_INODES(Owner.MASTER, 6, 160),

  /** Delegations that are being recalled, and as many directories that were recalled lately. */
  RECALLED_DELEGATIONS(Owner.MASTER, 1, 320),

  /** Files that wait to be kept for a snapshot before their first write. */
  WAITING_COPIES(Owner.MASTER, 1, 256),

  /**
   * The bytes of large requests, wherever they wait: for a query thread, the log, a recall or a
   * snapshot. Each is also copied into a log entry.
   */
  LARGE_REQUESTS(Owner.MASTER, 4, 2);

  /** The process whose heap holds a pool. */
  public enum Owner {
    MOUNT,
    MASTER,
    STORAGE,
    /**
     * Not a heap, but the direct memory of a master or storage daemon. Pass its size to {@link
     * Pool#capacity(long)}.
     */
    SERVER_DIRECT
  }

  private final Owner owner;
  private final int heapPercent;
  private final int bytesEach;

  /**
   * @param bytesEach the heap that one item takes; 1 if the pool counts bytes
   */
  Pool(Owner owner, int heapPercent, int bytesEach) {
    this.owner = owner;
    this.heapPercent = heapPercent;
    this.bytesEach = bytesEach;
  }

  public Owner owner() {
    return owner;
  }

  public int heapPercent() {
    return heapPercent;
  }

  /** How many items the pool holds in a heap of this size. */
  public long capacity(long heapBytes) {
    return heapBytes / 100 * heapPercent / bytesEach;
  }

  /** How many items the pool holds in this process. */
  public long capacity() {
    return capacity(Runtime.getRuntime().maxMemory());
  }
}
