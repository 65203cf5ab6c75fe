package io.lockstep.fs.behind;

import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Walk;
import java.util.List;

/**
 * The batches that were not done at one moment. Tells whether a question may overtake them (P18).
 * It may if the master gives the same answer before and after them. Immutable, but the last batch
 * may still grow.
 */
public final class Backlog {
  public static final Backlog NONE = new Backlog(List.of(), BehindRules.PRODUCTION);

  private final List<Batch> batches;
  private final BehindRules rules;

  Backlog(List<Batch> batches, BehindRules rules) {
    this.batches = batches;
    this.rules = rules;
  }

  public boolean isEmpty() {
    return batches.isEmpty();
  }

  /** Whether the question has to wait for these batches. */
  public boolean concerns(Request question) {
    return batches.stream().anyMatch(batch -> concerns(batch, question));
  }

  private boolean concerns(Batch batch, Request question) {
    return switch (question.getBodyCase()) {
      case WALK -> concerns(batch, question.getWalk());
      case READ_DIRECTORY -> batch.directories.contains(question.getReadDirectory().getInode());
      case OPEN_INODE -> batch.inodes.contains(question.getOpenInode().getInode());
      case CLOSE_INODES ->
          question.getCloseInodes().getInodesList().stream().anyMatch(batch.inodes::contains);
      default -> true;
    };
  }

  private boolean concerns(Batch batch, Walk walk) {
    return walk.getNamesCount() != 1
        || batch.inodes.contains(walk.getInode())
        || (rules.lookupWaitsForItsName()
            && batch.names.contains(new Batch.Name(walk.getInode(), walk.getNames(0))));
  }

  /** Whether a lookup that has overtaken these batches has found an inode that they change. */
  public boolean outdates(Reply answer) {
    return rules.repeatsOutdatedLookup()
        && answer.getWalk().getFoundList().stream().anyMatch(found -> changes(found.getInode()));
  }

  private boolean changes(long inode) {
    return batches.stream()
        .anyMatch(batch -> batch.inodes.contains(inode) || batch.directories.contains(inode));
  }
}
