package io.lockstep.fs.vfs;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.OpenAhead;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Opens and reads small files before a program does, by their places in listings (P20). Two round
 * trips serve a whole window. Each file is then in the same state as one that a program has read
 * and closed. Immutable.
 */
final class FilesAhead {
  private final MasterCalls master;
  private final Contents contents;
  private final Names names;
  private final OpenInodes openInodes;
  private final AheadWindow window;
  private final AheadWindow leasedWindow;

  FilesAhead(MasterCalls master, Contents contents, Names names, OpenInodes openInodes) {
    this.master = master;
    this.contents = contents;
    this.names = names;
    this.openInodes = openInodes;
    this.window = AheadWindow.ofFiles(master.clock().nowNs());
    this.leasedWindow = AheadWindow.ofFiles(master.clock().nowNs());
  }

  /** A program opens a file to read it. Fails only if the master does not answer in time. */
  void beforeOpen(long inode) throws Outcome {
    if (!contents.hasLeaseBudget() || smallSize(inode) == 0) {
      return;
    }
    boolean cached = openInodes.contains(inode);
    long nowNs = master.clock().nowNs();
    window.onUse(inode, cached, nowNs);
    int max = cached ? 0 : window.size(nowNs);
    Map<Long, LeaseProposal> guesses = max == 0 ? Map.of() : guess(inode, max);
    if (guesses.isEmpty()) {
      return;
    }
    window.onFetched(List.copyOf(guesses.keySet()));
    OpenAhead.Builder open = OpenAhead.newBuilder();
    guesses.forEach((file, proposal) ->
        open.addFiles(OpenAhead.Item.newBuilder().setInode(file).setLease(proposal.lease())));
    Map<Long, LeaseGrant> grants = Map.of();
    try {
      grants =
          master
              .askAhead(Request.newBuilder().setOpenAhead(open).build())
              .getOpenAhead()
              .getGrantsMap();
    } finally {
      read(guesses, grants);
    }
  }

  /**
   * The kernel asks for the start of a file. Files that were used a moment ago still have their
   * leases, so {@link #beforeOpen} leaves them out. But the caches may have dropped their bytes.
   */
  void beforeRead(long inode) {
    boolean cached = contents.fetchableBytes(inode) == 0;
    long nowNs = master.clock().nowNs();
    leasedWindow.onUse(inode, cached, nowNs);
    int max = cached ? 0 : leasedWindow.size(nowNs);
    if (max == 0) {
      return;
    }
    List<Long> guesses = new ArrayList<>();
    long bytes = 0;
    for (long next : names.cache().filesAround(inode, max)) {
      int size = contents.fetchableBytes(next);
      bytes += size;
      if (size > 0 && guesses.size() < max && bytes <= Limits.PAYLOAD_BYTES_MAX) {
        guesses.add(next);
      }
    }
    leasedWindow.onFetched(guesses);
    if (guesses.size() > 1) {
      contents.fetch(guesses);
    }
  }

  /** The size of a small file that no other mount is writing; 0 for anything else. */
  private long smallSize(long inode) {
    Attributes file = names.attributes(inode);
    return file != null && Inodes.isSmallFile(file) ? file.getSize() : 0;
  }

  /** Begins to open this file and its neighbours. */
  private Map<Long, LeaseProposal> guess(long first, int max) {
    Map<Long, LeaseProposal> guesses = new LinkedHashMap<>();
    long bytes = 0;
    for (long inode : names.cache().filesAround(first, 2 * max)) {
      long size = smallSize(inode);
      if (guesses.size() == max || bytes + size > Limits.PAYLOAD_BYTES_MAX) {
        break;
      }
      LeaseProposal proposal = size == 0 ? null : contents.propose(inode, LeaseMode.SHARED);
      if (proposal != null && openInodes.tryEnterFirst(inode)) {
        guesses.put(inode, proposal);
        bytes += size;
      } else if (proposal != null) {
        contents.withdraw(proposal);
      }
      if (guesses.isEmpty()) {
        // The mount has just used the first file, and probably its neighbours.
        break;
      }
    }
    return guesses;
  }

  /** Ends each guess: reads and closes the file if it was leased. */
  private void read(Map<Long, LeaseProposal> guesses, Map<Long, LeaseGrant> grants) {
    Map<Long, FileContent> opened = new LinkedHashMap<>();
    guesses.forEach((inode, proposal) -> {
      LeaseGrant grant = grants.get(inode);
      if (grant == null) {
        contents.withdraw(proposal);
        openInodes.abandon(inode, true);
      } else {
        opened.put(inode, contents.open(grant.getAttributes(), proposal, grant));
        openInodes.registered(inode);
      }
    });
    contents.fetch(List.copyOf(opened.keySet()));
    opened.forEach((inode, content) -> {
      content.close(content.newDescriptor(false));
      content.atLeaseEnd(() -> openInodes.leave(inode));
    });
  }
}
