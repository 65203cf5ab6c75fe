package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.SharedRange;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CopyObjects;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SyncObjectsReply;
import java.io.IOException;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;

/**
 * Answers one CopyObjects request: makes new objects copies of small objects of this daemon (P16).
 * All copies take each step together, so that they share its flushes:
 *
 * <pre>
 * read the sources -> store half copies ({@link SmallCopyBegin}) -> declare them whole
 *   -> sync the database
 * </pre>
 *
 * <p>A copy that fails a step is left out of the next ones, and the answer names it.
 *
 * <p>Confined to the control agent.
 */
final class SmallCopyRunner {
  /** One copy. Handed to a disk agent for each step. */
  private static final class Item {
    final CopyObjects.Item asked;
    byte[] bytes = {};
    ErrorCode code = ErrorCode.OK;

    Item(CopyObjects.Item asked) {
      this.asked = asked;
    }

    long from() {
      return asked.getFrom();
    }

    long to() {
      return asked.getTo();
    }
  }

  private final DaemonContext context;
  private final CopyObjects request;
  private final RepairOperation.Owner owner;
  private final List<Item> items;
  private final Consumer<Reply> then;

  /** The copies that have not ended the present step. */
  private int stepping;

  /**
   * @param task a number that was never used before
   * @param then gets the answer, on the control agent
   */
  SmallCopyRunner(
      DaemonContext context,
      Replica replica,
      CopyObjects request,
      long task,
      Consumer<Reply> then) {
    this.context = context;
    this.request = request;
    Repair repair =
        new Repair(Repair.Kind.COPY, task, request.getEpoch(), Convert.token(request.getToken()));
    this.owner = new RepairOperation.Owner(replica, repair, (_, _) -> {}, _ -> {});
    this.items = request.getItemsList().stream().map(Item::new).toList();
    this.then = then;
  }

  /** The most memory that the request needs. */
  static long heldBytes(CopyObjects request) {
    return request.getItemsList().stream()
        .mapToLong(item -> Limits.BLOCK_BYTES + Integer.toUnsignedLong(item.getSize()))
        .sum();
  }

  void start() {
    step(Item::from, SourceRead::new, this::begin);
  }

  private void begin() {
    step(
        Item::to,
        (item, ended) -> new SmallCopyBegin(owner, item.to(), item.bytes, ended),
        this::finish);
  }

  private void finish() {
    long task = owner.repair().task();
    step(
        Item::to,
        (item, ended) ->
            new RepairEnd.Finish(owner, new HealEffect.Finish(item.to(), task, null, false), ended),
        this::end);
  }

  /** Runs an operation for each copy that has not failed, on the agent of that inode. */
  private void step(
      ToLongFunction<Item> inode,
      BiFunction<Item, Consumer<ErrorCode>, DiskOperation> operation,
      Runnable next) {
    List<Item> left = items.stream().filter(item -> item.code.isOk()).toList();
    stepping = left.size();
    for (Item item : left) {
      Consumer<ErrorCode> ended = code -> context.toControl(() -> onStepped(item, code, next));
      context.disk(inode.applyAsLong(item)).submit(operation.apply(item, ended));
    }
    if (left.isEmpty()) {
      next.run();
    }
  }

  private void onStepped(Item item, ErrorCode code, Runnable next) {
    item.code = code;
    stepping--;
    if (stepping == 0) {
      next.run();
    }
  }

  private void end() {
    SyncObjectsReply.Builder body = SyncObjectsReply.newBuilder();
    for (Item item : items) {
      if (!item.code.isOk()) {
        body.addFailuresBuilder().setInode(item.to()).setCode(item.code.number());
        context.disk(item.to()).resume(new RepairEnd.Abandon(owner, item.to(), _ -> {}));
      }
    }
    Reply answer = Reply.newBuilder().setSyncObjects(body).build();
    if (body.getFailuresCount() == items.size()) {
      then.accept(answer);
    } else if (!context.onIo(() -> syncAndAnswer(answer))) {
      then.accept(Replies.failure(ErrorCode.CLOSING, "the storage daemon is closing"));
    }
  }

  /** On an I/O thread. Neither the rows of inline copies nor the last marks are durable yet. */
  private void syncAndAnswer(Reply answer) {
    try {
      context.db().sync();
      context.data().check();
      context.toControl(() -> then.accept(answer));
    } catch (IOException e) {
      context.toControl(() -> then.accept(Replies.failure(ErrorCode.IO_ERROR, e.getMessage())));
    }
  }

  /** Reads and verifies all bytes of one source. Confined to the disk agent of that source. */
  private final class SourceRead extends DiskOperation {
    private final Item item;
    private final Consumer<ErrorCode> ended;

    SourceRead(Item item, Consumer<ErrorCode> ended) {
      this.item = item;
      this.ended = ended;
    }

    @Override
    public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
      Replica origin = context.replicas().get(request.getFromSet());
      if (origin == null) {
        throw new Outcome(ErrorCode.NO_REPLICA, "no replica of the source is here");
      }
      // A new run may have lost writes of the source (P3).
      origin.checkReader(request.getFromEpoch());
      int size = item.asked.getSize();
      if (size <= 0
          || size > Limits.SMALL_COPY_BYTES
          || SharedRange.isWorthIt(context.layers(), size)) {
        throw new Outcome(ErrorCode.CONFLICT, "an object of " + size + " bytes is not small");
      }
      StoredObject source = agent.table().object(new ObjectKey(origin.set, item.from()));
      source.refresh();
      if (source.sizeBytes() != size) {
        throw new Outcome(ErrorCode.WRONG_SIZE, "the source has " + source.sizeBytes() + " bytes");
      }
      if (!new UnverifiedBlocks(source).within(Range.ALL).isEmpty()) {
        throw new Outcome(ErrorCode.BUSY, "the members have not voted on the source yet (P37)");
      }
      if (!awaitsBytes(agent, source, 0, size)) {
        Payload bytes = source.read(0, size);
        item.bytes = bytes.toByteArray();
        bytes.release();
        ended.accept(ErrorCode.OK);
      }
      return false;
    }

    @Override
    public void onFailed(ErrorCode code, String message) {
      ended.accept(code);
    }
  }
}
