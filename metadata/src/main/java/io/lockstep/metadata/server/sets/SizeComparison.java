package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.FanOut;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubSizesReply;
import io.lockstep.wire.message.StatObject;
import io.lockstep.wire.message.WrongSizeRow;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Compares the sizes of files with the lengths of their objects, and takes no lease for that.
 *
 * <p>The listing of one member yields suspects. A suspect is wrong only if all members in step have
 * a clean, undamaged copy of one other length, and the file was at rest while they were asked.
 *
 * <p>Confined to the master agent.
 */
final class SizeComparison {
  private static final int PAGE_ENTRIES = 128;
  private static final int AT_ONCE_MAX = 32;

  /** Hears of each suspect that was at rest. */
  interface Listener {
    void onWrong(WrongSizeRow file);

    void onRight(long inode);
  }

  private final MasterContext ports;
  private final Namespace namespace;
  private final ReplicaSets board;
  private final Lockd lockd;
  private final Listener listener;

  SizeComparison(
      MasterContext ports, Namespace namespace, ReplicaSets board, Lockd lockd, Listener listener) {
    this.ports = ports;
    this.namespace = namespace;
    this.board = board;
    this.lockd = lockd;
    this.listener = listener;
  }

  /** Compares a page of files after {@code cursor}. Answers with a {@link ScrubSizesReply}. */
  void page(long set, long cursor, Consumer<Reply> then) {
    SetConfig config = board.config(set);
    if (config == null) {
      // Its volume is being cloned or deleted.
      then.accept(Replies.OK);
      return;
    }
    if (!isReadable(config)) {
      then.accept(Replies.failure(ErrorCode.SET_CLOSED, "set " + set + " is not open"));
      return;
    }
    ListObjects.Builder list =
        ListObjects.newBuilder().setSet(set).setCursor(cursor).setEntriesMax(PAGE_ENTRIES);
    ports.ask(
        config.readers().getFirst().daemon(),
        Request.newBuilder().setListObjects(list).build(),
        ports.times().operationNs(),
        objects -> {
          Reply files = Replies.isOk(objects) ? files(set, cursor) : objects;
          if (Replies.isOk(files)) {
            onListed(files.getListSetInodes(), objects.getListMarks(), then);
          } else {
            then.accept(files);
          }
        });
  }

  private Reply files(long set, long cursor) {
    ListSetInodes.Builder list =
        ListSetInodes.newBuilder().setSet(set).setCursor(cursor).setEntriesMax(PAGE_ENTRIES);
    Request request = Request.newBuilder().setListSetInodes(list).build();
    Reply reply = ports.read(state -> namespace.query(state, request));
    return reply == null ? Replies.failure(ErrorCode.CLOSING, "the master is closed") : reply;
  }

  private void onListed(ListSetInodesReply files, ListMarksReply objects, Consumer<Reply> then) {
    TreeMap<Long, Long> lengths = new TreeMap<>();
    objects.getObjectsList().forEach(each -> lengths.put(each.getInode(), each.getSize()));
    // The page ends where the first of the two listings does.
    long last = objects.getEnd() || lengths.isEmpty() ? Long.MAX_VALUE : lengths.lastKey();
    if (!files.getEnd()) {
      last = Math.min(last, files.getRows(files.getRowsCount() - 1).getAttributes().getInode());
    }
    List<Long> suspects = new ArrayList<>();
    for (ListSetInodesReply.Row row : files.getRowsList()) {
      long inode = row.getAttributes().getInode();
      if (inode <= last && row.getAttributes().getSize() != lengths.getOrDefault(inode, 0L)) {
        suspects.add(inode);
      }
    }
    ScrubSizesReply.Builder page =
        ScrubSizesReply.newBuilder().setCursor(last == Long.MAX_VALUE ? 0 : last);
    FanOut.run(
        suspects,
        AT_ONCE_MAX,
        (inode, done) -> file(inode, page::addWrong, done),
        reply -> then.accept(reply.toBuilder().setScrubSizes(page).build()));
  }

  /** Compares one file, unless it is being written. Fails if a member cannot be asked. */
  void file(long inode, Consumer<WrongSizeRow> onWrong, Consumer<Reply> then) {
    // No session holds inode 0, so this asks whether lockd knows all writers.
    if (lockd.isHeldElsewhere(0, 0)) {
      then.accept(Replies.failure(ErrorCode.BUSY, "lockd has not recovered all replica sets yet"));
      return;
    }
    Attributes file = atRest(inode);
    SetConfig config = file == null ? null : board.config(file.getSet());
    if (!isReadable(config)) {
      ports.enter(() -> then.accept(Replies.OK));
      return;
    }
    StatObject.Builder stat = StatObject.newBuilder().setSet(config.set()).setInode(inode);
    ports.askAll(
        config.readers(),
        _ -> Request.newBuilder().setStatObject(stat).build(),
        ports.times().memberCallNs(),
        replies -> {
          if (file.equals(atRest(inode)) && board.epoch(config.set()) == config.epoch()) {
            judge(file, replies.values(), onWrong);
          }
          then.accept(
              replies.values().stream()
                  .filter(SizeComparison::isAway)
                  .findFirst()
                  .orElse(Replies.OK));
        });
  }

  private void judge(Attributes file, Collection<Reply> replies, Consumer<WrongSizeRow> onWrong) {
    List<Long> lengths =
        replies.stream().map(reply -> reply.getObjectState().getSize()).distinct().toList();
    if (lengths.size() != 1 || !replies.stream().allMatch(SizeComparison::isClean)) {
      return;
    }
    if (lengths.getFirst() == file.getSize()) {
      listener.onRight(file.getInode());
      return;
    }
    WrongSizeRow wrong =
        WrongSizeRow.newBuilder()
            .setVolume(file.getVolume())
            .setInode(file.getInode())
            .setSize(file.getSize())
            .setLength(lengths.getFirst())
            .build();
    listener.onWrong(wrong);
    onWrong.accept(wrong);
  }

  static boolean isReadable(@Nullable SetConfig config) {
    return config != null && config.open() && !config.readers().isEmpty();
  }

  private static boolean isAway(Reply reply) {
    ErrorCode code = Replies.code(reply);
    return code == ErrorCode.TIMED_OUT || code == ErrorCode.DISCONNECTED || code == ErrorCode.BUSY;
  }

  private static boolean isClean(Reply reply) {
    ObjectState state = reply.getObjectState();
    return Replies.isOk(reply) && !state.getDirty() && !state.getTombstone();
  }

  private @Nullable Attributes atRest(long inode) {
    return lockd.isHeldElsewhere(0, inode) ? null : named(inode);
  }

  /** Null if the file is deleted, or only a snapshot has it. No repair changes such a file. */
  @Nullable Attributes named(long inode) {
    Attributes file = ports.read(state -> namespace.attributes(state, inode));
    return file == null || file.getNlink() == 0 ? null : Layouts.ofObject(file);
  }
}
