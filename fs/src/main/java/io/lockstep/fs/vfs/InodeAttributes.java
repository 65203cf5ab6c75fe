package io.lockstep.fs.vfs;

import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.names.PendingLookup;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which attributes this mount shows, to programs and to the kernel (P29).
 *
 * <p>They have two sources. The master's answers, which the name cache keeps, have everything. But
 * the holder of a file's exclusive lease has a newer size, blocks and times. Only this class joins
 * the two, by one rule: an answer counts only if these values have not changed hands since it was
 * asked for. The mount's {@link UnsentReads} come on top.
 *
 * <p>Both sources announce their changes by themselves, and the kernel then drops its copy. Code
 * that changes a file therefore has nobody to tell. Immutable.
 */
final class InodeAttributes {
  /** Asks the master. */
  interface Query {
    Attributes ask() throws Outcome;
  }

  /** The moment before the master or the cache is asked. Immutable. */
  final class Moment {
    private final LongPredicate changedHands = contents.releasesFromNow();

    private Moment() {}

    /** What to show for an answer that was asked for after this moment; null = ask again. */
    @Nullable Attributes tryShow(Attributes answer) {
      Attributes shown = names.reads().overlay(contents.overlay(answer));
      return changedHands.test(answer.getInode()) ? null : shown;
    }

    /**
     * The same for the answer to a change. The kernel cuts its pages to the size in it, so this
     * asks again if that may be old.
     *
     * @param heldElsewhere whether the master has answered without asking another mount's writer
     */
    Attributes showChanged(Attributes answer, boolean heldElsewhere) {
      Attributes shown = heldElsewhere ? null : tryShow(answer);
      try {
        return shown == null ? get(answer.getInode()) : shown;
      } catch (Outcome _) {
        // The change is made, and must not fail now.
        return contents.overlay(answer);
      }
    }
  }

  private final MasterCalls master;
  private final Contents contents;
  private final Names names;
  private final boolean hearsOfWrites;

  InodeAttributes(MasterCalls master, Contents contents, Names names) {
    this.master = master;
    this.contents = contents;
    this.names = names;
    this.hearsOfWrites = contents.tryAnnounceChanges(names::takeBack);
  }

  Moment now() {
    return new Moment();
  }

  /** Null if the master has to be asked. */
  @Nullable Attributes cached(long inode) {
    Moment asked = now();
    Attributes known = names.attributes(inode);
    return known == null ? null : asked.tryShow(known);
  }

  Attributes get(long inode) throws Outcome {
    Attributes shown = cached(inode);
    return shown == null ? ask(() -> askMaster(inode)) : shown;
  }

  /** Repeats the query until its answer has all that this mount wrote before the call. */
  Attributes ask(Query query) throws Outcome {
    long handedOver = 0;
    while (true) {
      Moment asked = now();
      Attributes answer = query.ask();
      Attributes shown = asked.tryShow(answer);
      if (shown != null) {
        return shown;
      }
      if (answer.getInode() == handedOver) {
        // The first change of hands has brought the master those writes.
        return answer;
      }
      handedOver = answer.getInode();
      contents.awaitOwner(handedOver);
    }
  }

  private Attributes askMaster(long inode) throws Outcome {
    PendingLookup ask = names.askAttributes(inode);
    GetAttributes.Builder get = GetAttributes.newBuilder().setInode(inode);
    Reply reply = names.send(master, ask, Request.newBuilder().setGetAttributes(get));
    if (Replies.isOk(reply)) {
      names.cache().onAttributes(ask, reply.getAttributes().getAttributes(), reply.getNames());
      names.release();
    } else {
      names.cache().onNothing(ask);
    }
    return Replies.orThrow(reply).getAttributes().getAttributes();
  }

  /** Whether this mount has the file open to write, or holds newer values than this answer. */
  boolean isWriting(Attributes answer) {
    return contents.isOpenToWrite(answer.getInode()) || !contents.overlay(answer).equals(answer);
  }

  /** See {@link KernelCacheTimeouts#lend}. */
  long lend(Attributes shown) {
    long inode = shown.getInode();
    Attributes known = names.attributes(inode);
    if (known == null || (shown.getType() == FileType.REGULAR && !hearsOfWrites)) {
      return 0;
    }
    if (!shown.equals(known) && contents.isOpenToWrite(inode)) {
      // The next write would have to take them back.
      return 0;
    }
    long lentNs = names.lend(known);
    // A change from before the cached entry was on record has found nothing to take back.
    return shown.equals(cached(inode)) ? lentNs : 0;
  }
}
