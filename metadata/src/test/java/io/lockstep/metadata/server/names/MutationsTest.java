package io.lockstep.metadata.server.names;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests which directory leases a change has to wait for, if another change is in the same log
 * entry.
 */
class MutationsTest {
  private static final long D = 10;
  private static final long E = 11;
  private static final long FIRST = 20;
  private static final long SECOND = 21;

  private static LogOperation operation(long sequence, Request.Builder mutation) {
    return LogOperation.newBuilder()
        .setSession(1)
        .setSequence(sequence)
        .setMutation(mutation)
        .build();
  }

  private static Request.Builder chmod(long inode) {
    return Request.newBuilder()
        .setSetAttributes(SetAttributes.newBuilder().setInode(inode).setMode(0600));
  }

  private static Attributes.Builder inode(long inode) {
    return Attributes.newBuilder().setInode(inode);
  }

  /** Each file was still in the other directory when its attributes changed. */
  @Test
  void changeOfEitherExchangedFileConcernsBothDirectories() {
    RenameEntry exchange =
        RenameEntry.newBuilder().setParent(D).setNewParent(E).setExchange(true).build();
    LogEntry entry =
        LogEntry.newBuilder()
            .addOperations(operation(1, chmod(FIRST)))
            .addOperations(operation(2, chmod(SECOND)))
            .addOperations(operation(3, Request.newBuilder().setRenameEntry(exchange)))
            .build();
    RenameEntryReply exchanged =
        RenameEntryReply.newBuilder().setMoved(inode(FIRST)).setReplaced(inode(SECOND)).build();
    Reply done = Reply.getDefaultInstance();
    Map<Mutations.Id, Set<Long>> found = new HashMap<>();
    found.put(new Mutations.Id(1, 1), Set.of(E));
    found.put(new Mutations.Id(1, 2), Set.of(D));
    Mutations.addMoves(
        entry, List.of(done, done, Reply.newBuilder().setRenameEntry(exchanged).build()), found);
    assertThat(found.get(new Mutations.Id(1, 1))).containsExactlyInAnyOrder(D, E);
    assertThat(found.get(new Mutations.Id(1, 2))).containsExactlyInAnyOrder(D, E);
  }
}
