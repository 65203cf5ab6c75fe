package io.lockstep.storage.server.disk;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs one step of a scrub on an object, and takes the result to the control agent. Confined to one
 * disk agent once it is submitted.
 */
public final class ObjectTask<T> extends DiskOperation {
  /** One step. */
  public interface Step<T> {
    T run(StoredObject object) throws IOException, Outcome;
  }

  /** A step that is told what was fetched for it. */
  public interface Reading<T> {
    T run(StoredObject object, List<Range> fetched) throws IOException, Outcome;
  }

  private final DaemonContext context;
  private final ObjectKey key;
  private final Step<List<Range>> reads;
  private final Reading<T> step;
  private final BiConsumer<@Nullable T, ErrorCode> then;

  private ObjectTask(
      DaemonContext context,
      ObjectKey key,
      Step<List<Range>> reads,
      Reading<T> step,
      BiConsumer<@Nullable T, ErrorCode> then) {
    this.context = context;
    this.key = key;
    this.reads = reads;
    this.step = step;
    this.then = then;
  }

  /**
   * Runs the step on the object's disk agent.
   *
   * @param then called on the control agent, with the result or the reason why there is none
   */
  public static <T> void run(
      DaemonContext context, ObjectKey key, Step<T> step, BiConsumer<@Nullable T, ErrorCode> then) {
    run(context, key, Range.NONE, step, then);
  }

  /** The same for a step that reads these bytes. */
  public static <T> void run(
      DaemonContext context,
      ObjectKey key,
      Range reads,
      Step<T> step,
      BiConsumer<@Nullable T, ErrorCode> then) {
    List<Range> ranges = reads.isEmpty() ? List.of() : List.of(reads);
    read(context, key, _ -> ranges, (object, _) -> step.run(object), then);
  }

  /** The same for a step whose bytes depend on the object. */
  public static <T> void read(
      DaemonContext context,
      ObjectKey key,
      Step<List<Range>> reads,
      Reading<T> step,
      BiConsumer<@Nullable T, ErrorCode> then) {
    context.disk(key.inode()).submit(new ObjectTask<>(context, key, reads, step, then));
  }

  /** Makes what the steps have written durable. */
  public static void sync(DaemonContext context, ObjectKey key, Consumer<ErrorCode> then) {
    DiskAgent disk = context.disk(key.inode());
    run(
        context,
        key,
        object -> {
          disk.syncs().sync(object, (code, _) -> context.toControl(() -> then.accept(code)));
          return true;
        },
        (_, code) -> {
          if (!code.isOk()) {
            then.accept(code);
          }
        });
  }

  @Override
  public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    StoredObject object = agent.table().object(key);
    List<Range> ranges = reads.run(object);
    if (awaitsBytes(agent, object, ranges)) {
      return false;
    }
    T result = step.run(object, ranges);
    context.toControl(() -> then.accept(result, ErrorCode.OK));
    return false;
  }

  @Override
  public void onFailed(ErrorCode code, String message) {
    context.toControl(() -> then.accept(null, code));
  }
}
