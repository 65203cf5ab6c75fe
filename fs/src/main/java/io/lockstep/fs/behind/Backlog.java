package io.lockstep.fs.behind;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Walk;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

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
      case READ_DIRECTORIES ->
          question.getReadDirectories().getInodesList().stream()
              .anyMatch(batch.directories::contains);
      case OPEN_INODE -> batch.inodes.contains(question.getOpenInode().getInode());
      case OPEN_AHEAD ->
          question.getOpenAhead().getFilesList().stream()
              .anyMatch(file -> batch.inodes.contains(file.getInode()));
      case GET_XATTR -> batch.inodes.contains(question.getGetXattr().getInode());
      case LIST_XATTR -> batch.inodes.contains(question.getListXattr().getInode());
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

  /**
   * Whether a lookup that has overtaken these batches has found an inode that they may change,
   * perhaps under another of its names.
   */
  public boolean outdates(Reply answer) {
    return rules.repeatsOutdatedLookup()
        && answer.getWalk().getFoundList().stream()
            .anyMatch(found ->
                changes(found.getInode())
                    || found.getParentsList().stream().anyMatch(this::changes));
  }

  /**
   * Fails a call that has waited behind these batches, if the master would have skipped it as one
   * of them (P32).
   *
   * @param removes whether the call would take the name from a file
   */
  public void checkNotSkipped(long directory, ByteString name, boolean removes) throws Outcome {
    failIfSkipped(change ->
        change.getRemoveEntry().getParent() == directory
            && change.getRemoveEntry().getName().equals(name));
    if (removes) {
      checkNoneDropped();
    }
  }

  /** Fails a waiting call that destroys data, of which a dropped file may be the copy. */
  public void checkNoneDropped() throws Outcome {
    failIfSkipped(ApplyChanges.Change::hasCreateInode);
  }

  private void failIfSkipped(Predicate<ApplyChanges.Change> needed) throws Outcome {
    for (Batch batch : batches) {
      if (batch.skipped.stream().anyMatch(needed)) {
        throw new Outcome(ErrorCode.IO_ERROR, "an earlier change was skipped");
      }
    }
  }

  /**
   * The way to a directory, from its nearest ancestor that these batches do not make. Immutable.
   *
   * @param names empty if {@code from} is the directory itself
   */
  public record Way(long from, List<ByteString> names) {}

  public Way wayTo(long directory) {
    List<ByteString> names = new ArrayList<>();
    long from = directory;
    for (Batch batch : batches.reversed()) {
      for (Batch.Name name; (name = batch.newDirectories.get(from)) != null; ) {
        names.add(name.name());
        from = name.directory();
      }
    }
    return new Way(from, names.reversed());
  }

  private boolean changes(long inode) {
    return batches.stream()
        .anyMatch(batch -> batch.inodes.contains(inode) || batch.directories.contains(inode));
  }
}
