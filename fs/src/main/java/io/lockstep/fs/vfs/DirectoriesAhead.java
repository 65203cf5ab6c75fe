package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.names.PendingLookup;
import io.lockstep.wire.message.ReadDirectories;
import io.lockstep.wire.message.ReadDirectoriesReply;
import io.lockstep.wire.message.Request;
import java.util.List;

/**
 * Lists directories before a program that walks a tree reaches them, many with one message (P20).
 * Immutable.
 */
final class DirectoriesAhead {
  private final MasterCalls master;
  private final Contents contents;
  private final Names names;
  private final AheadWindow window;

  DirectoriesAhead(MasterCalls master, Contents contents, Names names) {
    this.master = master;
    this.contents = contents;
    this.names = names;
    this.window = AheadWindow.ofDirectories(master.clock().nowNs());
  }

  /** A program lists a directory. */
  void onListing(long directory, boolean cached) {
    window.onUse(directory, cached, master.clock().nowNs());
  }

  /**
   * The cache cannot answer for this name. If it is that of a directory, and programs are walking,
   * fetches it and those that follow it. Returns whether the master was asked.
   */
  boolean tryFetch(long parent, ByteString name) throws Outcome {
    int max = window.size(master.clock().nowNs());
    if (max == 0 || !contents.hasLeaseBudget() || !names.isValid()) {
      return false;
    }
    List<Long> guesses = names.cache().directoriesFrom(parent, name, max);
    if (guesses.isEmpty()) {
      return false;
    }
    PendingLookup ask = names.ask(0, true);
    ReadDirectoriesReply reply = ReadDirectoriesReply.getDefaultInstance();
    try {
      reply =
          master
              .askAhead(
                  Request.newBuilder()
                      .setNamesLease(ask.foundLease)
                      .setReadDirectories(ReadDirectories.newBuilder().addAllInodes(guesses))
                      .build())
              .getReadDirectories();
    } finally {
      names.cache().onListedAhead(ask, reply);
      names.release();
    }
    List<Long> fetched =
        reply.getLeasedList().stream().map(item -> item.getDirectory().getInode()).toList();
    // Guesses that did not fit into the answer cost nothing. Refused ones must not go on for free.
    window.onFetched(fetched.contains(guesses.getFirst()) ? fetched : guesses);
    return true;
  }
}
