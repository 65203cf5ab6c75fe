package io.lockstep.fs.calls;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.replication.client.SyncState;
import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.replication.losses.LostWrites;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.writes.NewFile;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.posix.AccountIds;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/** Gives access to the bytes of files. Any thread may call. */
public interface Contents {
  /** Access to real replicas. */
  static Contents over(ReplicationClient client) {
    return new Contents() {
      @Override
      public FileContent open(Attributes attributes) {
        return client.open(attributes);
      }

      @Override
      public Attributes overlay(Attributes fromMaster) {
        return client.withHeldValues(fromMaster);
      }

      @Override
      public LongPredicate releasesFromNow() {
        return client.releasesFromNow();
      }

      @Override
      public void awaitOwner(long inode) throws Outcome {
        client.awaitOwner(inode);
      }

      @Override
      public void countBlocks(long inode) throws Outcome {
        client.countBlocks(inode);
      }

      @Override
      public long syncAll() throws Outcome {
        return client.syncAll();
      }

      @Override
      public SyncState syncState(long inode) {
        return client.implicitSyncs().state(inode);
      }

      @Override
      public void expectSync(long inode) {
        client.implicitSyncs().expect(inode);
      }

      @Override
      public void sync(Attributes file) throws Outcome {
        client.implicitSyncs().sync(file);
      }

      @Override
      public boolean hasHadLoss(long inode) {
        return client.hasHadLoss(inode);
      }

      @Override
      public LostWrites lostWrites() {
        return client.lostWrites();
      }

      @Override
      public boolean tryAnnounceChanges(LongConsumer listener) {
        client.changeListener(listener);
        return true;
      }

      @Override
      public boolean isOpen(long inode) {
        return client.isOpen(inode);
      }

      @Override
      public boolean isOpenToWrite(long inode) {
        return client.isOpenToWrite(inode);
      }

      @Override
      public boolean isWriter(long inode) {
        return client.isWriter(inode);
      }

      @Override
      public boolean leavesTimesTo(Attributes answer) {
        return client.leavesTimesTo(answer);
      }

      @Override
      public boolean mayHaveSetuid(long inode) {
        return client.mayHaveSetuid(inode);
      }

      @Override
      public @Nullable LeaseProposal propose(long inode, LeaseMode mode) {
        return client.propose(inode, mode);
      }

      @Override
      public void withdraw(LeaseProposal proposal) {
        client.withdraw(proposal);
      }

      @Override
      public FileContent open(Attributes attributes, LeaseProposal proposal, LeaseGrant grant) {
        return client.open(attributes, proposal, grant);
      }

      @Override
      public void awaitRoom() {
        client.awaitRoom();
      }

      @Override
      public boolean hasLeaseBudget() {
        return client.hasLeaseBudget();
      }

      @Override
      public boolean hasQuota() {
        return client.hasQuota();
      }

      @Override
      public void onUnlinked(long inode) {
        client.onUnlinked(inode);
      }

      @Override
      public boolean hasAccounts() {
        return client.hasAccounts();
      }

      @Override
      public boolean tryCreateBehind(AccountIds ids) {
        return client.tryCreateBehind(ids);
      }

      @Override
      public boolean tryMoveAccounts(Attributes now) {
        return client.tryMoveAccounts(now);
      }

      @Override
      public void fetch(List<Long> inodes) {
        client.fetch(inodes);
      }

      @Override
      public int fetchableBytes(long inode) {
        return client.fetchableBytes(inode);
      }

      @Override
      public void onCreated(NewFile file) {
        client.onCreated(file);
      }

      @Override
      public int readObject(FileId object, long offset, ByteBuffer target) throws Outcome {
        return client.readObject(object, offset, target);
      }

      @Override
      public LongPredicate watchEpoch(long set) {
        return client.objects().watchEpoch(set);
      }

      @Override
      public long seekObject(FileId object, long offset, boolean hole) throws Outcome {
        return client.objects().seek(object, offset, hole);
      }

      @Override
      public Map<Long, byte[]> readObjects(long set, Map<Long, Integer> sizes) throws Outcome {
        return hasLeaseBudget() ? client.objects().readAll(set, sizes) : Map.of();
      }
    };
  }

  /**
   * Returns a lease to propose in the request that creates or opens a file, or null. The caller
   * ends the proposal with {@link #open(Attributes, LeaseProposal, LeaseGrant)} or {@link
   * #withdraw}.
   *
   * @param inode 0 = the request creates it
   */
  default @Nullable LeaseProposal propose(long inode, LeaseMode mode) {
    return null;
  }

  /** Ends a proposal whose lease will not be used. */
  default void withdraw(LeaseProposal proposal) {}

  /** As {@link #open(Attributes)}, with the lease that the master's answer granted, if it did. */
  default FileContent open(Attributes attributes, LeaseProposal proposal, LeaseGrant grant) {
    return open(attributes);
  }

  /** Lets a file be opened before the master knows of it (P18). Ends its proposal. */
  default void onCreated(NewFile file) {
    throw Check.unreachable("no lease was proposed for inode %d", file.attributes().getInode());
  }

  /** Opens the content of a regular file. Each call needs one {@link FileContent#close}. */
  FileContent open(Attributes attributes);

  /**
   * Reads an object of a snapshot, without a lease. Returns the number of bytes: fewer than asked
   * only at the end of the object.
   *
   * @param target gets 1 MiB at most
   */
  int readObject(FileId object, long offset, ByteBuffer target) throws Outcome;

  /** See {@link io.lockstep.replication.reads.ObjectReads#watchEpoch}. */
  default LongPredicate watchEpoch(long set) {
    return _ -> true;
  }

  /** The next data or hole in an object of a snapshot; {@link Long#MAX_VALUE} = there is none. */
  default long seekObject(FileId object, long offset, boolean hole) throws Outcome {
    return hole ? Long.MAX_VALUE : offset;
  }

  /**
   * Reads whole objects of a snapshot, given with their sizes, in one message. May leave out any.
   */
  default Map<Long, byte[]> readObjects(long set, Map<Long, Integer> sizes) throws Outcome {
    return Map.of();
  }

  /** The attributes with the size and times of this mount, if it holds the file exclusively. */
  Attributes overlay(Attributes fromMaster);

  /** Returns a test for the inodes whose size and times have changed hands since this call. */
  default LongPredicate releasesFromNow() {
    return _ -> false;
  }

  /** Blocks while neither this mount nor the master knows the size of the file. */
  default void awaitOwner(long inode) throws Outcome {}

  /** Waits until the count of blocks has all earlier writes. */
  default void countBlocks(long inode) throws Outcome {}

  /** Waits until all earlier writes are durable or lost. The result rises with each loss. */
  default long syncAll() throws Outcome {
    return 0;
  }

  /** Whether the bytes of a file are durable. Never blocks. */
  default SyncState syncState(long inode) {
    return SyncState.SYNCED;
  }

  /** Announces a {@link #sync}, which can make it cheaper. Never blocks. */
  default void expectSync(long inode) {}

  /** Waits until the bytes of a file are durable. Fails while it has an unreported loss (P45). */
  default void sync(Attributes file) throws Outcome {}

  /** False if no descriptor of the file has to do with lost writes. */
  default boolean hasHadLoss(long inode) {
    return false;
  }

  /** The files whose lost writes no fsync has reported. By default, there are none. */
  default LostWrites lostWrites() {
    return new LostWrites();
  }

  /**
   * Has the listener called after each change of what {@link #overlay} adds. If this returns false,
   * the kernel may keep no attributes of files.
   */
  default boolean tryAnnounceChanges(LongConsumer listener) {
    return false;
  }

  /** False if the file has no descriptor. */
  default boolean isOpen(long inode) {
    return true;
  }

  /** Whether further writes to the file are likely. */
  default boolean isOpenToWrite(long inode) {
    return true;
  }

  /** Whether this mount has changed nothing under its lease on this file, if it has one. */
  default boolean leavesTimesTo(Attributes answer) {
    return false;
  }

  /** Whether this mount has the exclusive lease of the file, or needs none. */
  default boolean isWriter(long inode) {
    return true;
  }

  /** As {@link FileContent#mayHaveSetuid}, for a file that need not be open. */
  default boolean mayHaveSetuid(long inode) {
    return true;
  }

  /** Whether the cluster lets this mount hold files and directories that it does not use (P20). */
  default boolean hasLeaseBudget() {
    return false;
  }

  /** Fetches the bytes of these open files, as far as they are leased and small. */
  default void fetch(List<Long> inodes) {}

  /** The size of a file that is worth a {@link #fetch}; 0 for any other. */
  default int fetchableBytes(long inode) {
    return 0;
  }

  /** Call this before an open. Blocks for a moment if too many files are active. */
  default void awaitRoom() {}

  /** Whether the volume has a limit of bytes, or limits for accounts. */
  default boolean hasQuota() {
    return false;
  }

  /** This mount has removed a name of the file, which may free bytes of a quota. */
  default void onUnlinked(long inode) {}

  /** Whether users, groups or directories have limits (P50). */
  default boolean hasAccounts() {
    return false;
  }

  /** Whether these accounts are so far from their limits that no create can pass one. */
  default boolean tryCreateBehind(AccountIds ids) {
    return true;
  }

  /** Charges writes to the accounts of these attributes. False if it did so already. */
  default boolean tryMoveAccounts(Attributes now) {
    return false;
  }
}
