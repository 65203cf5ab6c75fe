package io.lockstep.fs.vfs;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.names.NameCache;
import io.lockstep.fs.names.PendingMutation;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs each change of names or attributes by this mount, and keeps the cache right (P14). All take
 * the same steps: the change is announced to the {@link NameCache}, it is executed, its result or
 * failure is recorded, and the kernel and lockd learn what the cache has given up.
 *
 * <p>Changes differ only in what executes them: the master, this mount under a delegation (P18), or
 * the content of a file. Immutable.
 */
final class NameChanges {
  /**
   * An executed change.
   *
   * @param reply what the master has answered, or would answer
   * @param queued null unless the change is written behind
   */
  record Result(Reply reply, ChangeQueue.@Nullable Queued queued) {}

  /** Executes a change that the cache knows of. */
  interface Execution {
    /** Returns null if it has done nothing. */
    @Nullable Result execute(PendingMutation pending) throws Outcome;
  }

  private final MasterCalls master;
  private final Names names;
  private final NameCache cache;
  private final LongConsumer onUnlinked;

  NameChanges(MasterCalls master, Names names, LongConsumer onUnlinked) {
    this.onUnlinked = onUnlinked;
    this.master = master;
    this.names = names;
    this.cache = names.cache();
  }

  /** Has the master execute a change, after those that this mount has answered itself. */
  Reply send(Request.Builder request) throws Outcome {
    return send(request, master.backlog());
  }

  /**
   * @param earlier the changes that were unsent when the call began
   */
  Reply send(Request.Builder request, Backlog earlier) throws Outcome {
    PendingMutation pending = begin(request);
    try {
      master.awaitChanges(true);
      checkNotSkipped(request, earlier);
    } catch (Outcome e) {
      cache.onRefused(pending);
      throw e;
    }
    uncover(request);
    request.setFoundNamesLease(pending.ask.foundLease);
    return complete(request, pending, _ -> new Result(master.mutate(request), null)).reply;
  }

  /**
   * Sends a change whose answer has attributes, and returns those as a program is to see them.
   *
   * @param asked the moment just before this call
   */
  Attributes sendAndShow(Request.Builder change, InodeAttributes.Moment asked) throws Outcome {
    Reply reply = send(change);
    return asked.showChanged(
        reply.getAttributes().getAttributes(), reply.getNames().getHeldElsewhere());
  }

  private static void checkNotSkipped(Request.Builder request, Backlog earlier) throws Outcome {
    if (request.hasCreateInode()) {
      CreateInode asked = request.getCreateInode();
      earlier.checkNotSkipped(asked.getParent(), asked.getName(), false);
    } else if (request.hasRemoveEntry()) {
      RemoveEntry asked = request.getRemoveEntry();
      earlier.checkNotSkipped(asked.getParent(), asked.getName(), true);
    } else if (request.hasRenameEntry()) {
      RenameEntry asked = request.getRenameEntry();
      earlier.checkNotSkipped(asked.getNewParent(), asked.getNewName(), true);
    }
  }

  /**
   * Runs a change that is executed in another way. Returns null if nothing was done.
   *
   * @param further inodes that the execution depends on, beside those that the request names
   */
  @Nullable Result run(Request.Builder request, Execution execution, long... further)
      throws Outcome {
    return complete(request, begin(request, further), execution);
  }

  /**
   * Forgets the files that the request takes from under the lease of their directory. Once the
   * master has executed it, other mounts change them without a recall, perhaps before its answer is
   * here.
   */
  private void uncover(Request.Builder request) {
    switch (request.getBodyCase()) {
      case REMOVE_ENTRY ->
          cache.uncover(request.getRemoveEntry().getParent(), request.getRemoveEntry().getName());
      case RENAME_ENTRY -> {
        RenameEntry asked = request.getRenameEntry();
        cache.uncover(asked.getParent(), asked.getName());
        cache.uncover(asked.getNewParent(), asked.getNewName());
      }
      case LINK_INODE -> cache.uncover(request.getLinkInode().getInode());
      default -> {
        return;
      }
    }
    names.release();
  }

  /** The answer to a change of attributes. */
  static Reply replyWith(Attributes after) {
    return Reply.newBuilder()
        .setAttributes(AttributesReply.newBuilder().setAttributes(after))
        .build();
  }

  private PendingMutation begin(Request.Builder request, long... further) {
    long[] named = inodes(request);
    long[] all = Arrays.copyOf(named, named.length + further.length);
    System.arraycopy(further, 0, all, named.length, further.length);
    boolean makesDirectory = request.getCreateInode().getType() == FileType.DIRECTORY;
    return cache.change(makesDirectory && names.isValid(), all);
  }

  /** The directories whose entries change, then the inode whose attributes do. */
  private static long[] inodes(Request.Builder request) {
    return switch (request.getBodyCase()) {
      case CREATE_INODE -> new long[] {request.getCreateInode().getParent()};
      case REMOVE_ENTRY -> new long[] {request.getRemoveEntry().getParent()};
      case RENAME_ENTRY -> {
        long from = request.getRenameEntry().getParent();
        long to = request.getRenameEntry().getNewParent();
        yield from == to ? new long[] {from} : new long[] {from, to};
      }
      case LINK_INODE ->
          new long[] {request.getLinkInode().getNewParent(), request.getLinkInode().getInode()};
      case SET_ATTRIBUTES -> new long[] {request.getSetAttributes().getInode()};
      case MARK_READ ->
          request.getMarkRead().getInodesList().stream().mapToLong(Long::longValue).toArray();
      case SET_XATTR -> new long[] {request.getSetXattr().getInode()};
      case REMOVE_XATTR -> new long[] {request.getRemoveXattr().getInode()};
      default -> throw Check.unreachable("%s is no change of names", request.getBodyCase());
    };
  }

  private @Nullable Result complete(
      Request.Builder request, PendingMutation pending, Execution execution) throws Outcome {
    Result result;
    try {
      result = execution.execute(pending);
    } catch (Outcome e) {
      if (isRefusal(e.code())) {
        cache.onRefused(pending);
      } else {
        cache.onUnknown(pending);
        names.release();
      }
      throw e;
    }
    if (result == null) {
      cache.onRefused(pending);
    } else {
      store(request, pending, result);
      names.release();
    }
    return result;
  }

  private void store(Request.Builder request, PendingMutation pending, Result result) {
    Reply reply = result.reply;
    NamesGrant grant = reply.getNames();
    switch (request.getBodyCase()) {
      case CREATE_INODE -> {
        CreateInode asked = request.getCreateInode();
        Attributes made = reply.getCreateInode().getAttributes();
        if (!reply.getCreateInode().getCreated() || asked.getTemporary()) {
          cache.onRefused(pending);
        } else if (result.queued == null) {
          cache.onMade(pending, asked.getParent(), asked.getName(), made, grant);
        } else {
          cache.onMadeBehind(pending, asked.getParent(), asked.getName(), made, grant);
        }
      }
      case REMOVE_ENTRY -> {
        RemoveEntry asked = request.getRemoveEntry();
        Attributes removed = reply.getRemoveEntry().getAttributes();
        cache.onRemoved(pending, asked.getParent(), asked.getName(), removed, grant);
        onUnlinked.accept(removed.getInode());
        if (names.queue() != null) {
          names.queue().copies().onUnlinked(removed.getInode());
        }
      }
      case RENAME_ENTRY -> {
        cache.onRenamed(pending, request.getRenameEntry(), reply.getRenameEntry(), grant);
        onUnlinked.accept(reply.getRenameEntry().getReplaced().getInode());
      }
      case LINK_INODE -> {
        LinkInode asked = request.getLinkInode();
        Attributes linked = reply.getAttributes().getAttributes();
        cache.onMade(pending, asked.getNewParent(), asked.getNewName(), linked, grant);
      }
      case SET_ATTRIBUTES, SET_XATTR, REMOVE_XATTR ->
          cache.onChanged(pending, reply.getAttributes().getAttributes(), grant);
      case MARK_READ -> cache.onChanged(pending);
      default -> throw Check.unreachable("%s is no change of names", request.getBodyCase());
    }
  }

  /** Whether this code proves that the request was not executed, and never will be. */
  static boolean isRefusal(ErrorCode code) {
    return code.advice() == ErrorCode.Advice.FIX
        || switch (code) {
          case NOT_SUPPORTED, NOT_IMPLEMENTED, BAD_REQUEST, STALE_TOKEN, SESSION_ENDED -> true;
          default -> false;
        };
  }
}
