package io.lockstep.simulation.invariants;

import io.lockstep.core.MemberMode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Checks the inline objects of one daemon (P35). A row begins only with a write to a member in
 * step, and a file changes only when no power cut can bring its row back. Confined to the thread of
 * the simulation.
 */
final class InlineWatch implements DaemonWatch {
  private final StorageNode node;
  private final BiConsumer<String, String> violated;
  private final List<ObjectContext> unanswered = new ArrayList<>();

  InlineWatch(StorageNode node, BiConsumer<String, String> violated) {
    this.node = node;
    this.violated = violated;
  }

  @Override
  public void onRestart() {
    unanswered.clear();
  }

  @Override
  public Consumer<Reply> onArrived(Request request, Role sender) {
    if (!request.hasWriteObject()) {
      return ANY_ANSWER;
    }
    ObjectContext write = request.getWriteObject().getContext();
    unanswered.add(write);
    return _ -> unanswered.remove(write);
  }

  @Override
  public void beforeChange(byte[] row) {
    InlineRow.objectOf(row)
        .map(key -> new DiskCopy(node, key))
        .filter(copy -> !copy.isInline() && isWrittenOutOfStep(copy))
        .ifPresent(copy -> report(copy, "makes a row while it is not in step"));
  }

  @Override
  public void beforeChange(Path file) {
    DiskCopy.inFile(node, file)
        .filter(copy -> node.disk().durableRow(InlineRow.key(copy.key())) != null)
        .filter(copy -> !copy.isInline() && !copy.marks().tombstone())
        .ifPresent(copy -> report(copy, "changes a file whose row may come back"));
  }

  private boolean isWrittenOutOfStep(DiskCopy copy) {
    List<ObjectContext> writes =
        unanswered.stream()
            .filter(each -> each.getSet() == copy.key().set())
            .filter(each -> each.getInode() == copy.key().inode())
            .toList();
    return !writes.isEmpty() && writes.stream().allMatch(this::isOutOfStep);
  }

  private boolean isOutOfStep(ObjectContext write) {
    return StoredRows.config(node, write.getSet())
        .filter(set -> set.epoch() == write.getEpoch())
        .map(set -> set.memberOn(node.id()))
        .filter(member -> member.mode() != MemberMode.RW)
        .isPresent();
  }

  private void report(DiskCopy copy, String what) {
    violated.accept("inode " + copy.key().inode(), "P35 " + copy.host() + " " + what);
  }
}
