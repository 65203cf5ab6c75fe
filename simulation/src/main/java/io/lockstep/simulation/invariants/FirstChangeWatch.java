package io.lockstep.simulation.invariants;

import io.lockstep.core.MemberMode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Checks that a member in step takes the first change of a token only on the length that the sender
 * assumes (I15). The mark of that change is stored before its bytes (I5), so the file still has the
 * former length then. Confined to the thread of the simulation.
 */
final class FirstChangeWatch implements DaemonWatch {
  private final StorageNode node;
  private final BiConsumer<String, String> violated;
  private final List<ObjectContext> unanswered = new ArrayList<>();

  /**
   * The length of the object when its marks last changed without knowing the change's token, if
   * that length was wrong.
   */
  private final Map<ObjectContext, Long> wrongLengths = new HashMap<>();

  FirstChangeWatch(StorageNode node, BiConsumer<String, String> violated) {
    this.node = node;
    this.violated = violated;
  }

  @Override
  public void onRestart() {
    unanswered.clear();
    wrongLengths.clear();
  }

  @Override
  public Consumer<Reply> onArrived(Request request, Role sender) {
    ObjectContext change =
        request.hasPreOp() ? request.getPreOp().getContext() : FenceWatch.change(request);
    if (change == null) {
      return ANY_ANSWER;
    }
    unanswered.add(change);
    return reply -> onAnswered(change, reply);
  }

  @Override
  public void beforeChange(byte[] row) {
    MarkRows.objectOf(row).ifPresent(key -> beforeNewMarks(new DiskCopy(node, key)));
  }

  private void beforeNewMarks(DiskCopy copy) {
    List<ObjectContext> firsts =
        unanswered.stream()
            .filter(
                each -> each.getInode() == copy.key().inode() && each.getSet() == copy.key().set())
            .filter(each -> copy.marks().newest().isOlderThan(Convert.token(each.getToken())))
            .toList();
    // The marks do not tell which of several changes has come first.
    if (firsts.stream().allMatch(each -> each.hasSize() && each.getSize() != copy.length())) {
      firsts.forEach(each -> wrongLengths.put(each, copy.length()));
    } else {
      firsts.forEach(wrongLengths::remove);
    }
  }

  private void onAnswered(ObjectContext change, Reply reply) {
    unanswered.remove(change);
    Long length = wrongLengths.remove(change);
    if (length != null && Replies.isOk(reply) && isInStep(change)) {
      violated.accept(
          "inode " + change.getInode(),
          "I15 "
              + node.host().name()
              + " took a first change for "
              + change.getSize()
              + " bytes on a copy of "
              + length);
    }
  }

  private boolean isInStep(ObjectContext change) {
    return !MarkRows.current(node, change.getSet(), change.getInode()).isMissing()
        && StoredRows.config(node, change.getSet())
            .filter(set -> set.epoch() == change.getEpoch())
            .map(set -> set.memberOn(node.id()))
            .filter(member -> member.mode() == MemberMode.RW)
            .isPresent();
  }
}
