package io.lockstep.storage.server.disk;

import io.lockstep.storage.rows.ObjectKey;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Keeps the changes of an object in order while one of them waits for a block. Otherwise its
 * repetition and a later change could both overtake it. Confined to one disk agent.
 */
public final class ChangeOrder<T> {
  private final Map<ObjectKey, ArrayDeque<T>> lines = new HashMap<>();
  private final Consumer<T> resume;

  ChangeOrder(Consumer<T> resume) {
    this.resume = resume;
  }

  /** If not, the change is resumed when its turn has come. */
  public boolean isTurnOf(ObjectKey key, T change) {
    ArrayDeque<T> line = lines.get(key);
    if (line == null || line.getFirst().equals(change)) {
      return true;
    }
    line.add(change);
    return false;
  }

  /** The change whose turn it is waits, and will be decided again. */
  public void keepTurn(ObjectKey key, T change) {
    if (lines.putIfAbsent(key, new ArrayDeque<>()) == null) {
      lines.get(key).add(change);
    }
  }

  public void endTurn(ObjectKey key) {
    ArrayDeque<T> line = lines.get(key);
    if (line != null) {
      line.removeFirst();
      if (line.isEmpty()) {
        lines.remove(key);
      } else {
        resume.accept(line.getFirst());
      }
    }
  }
}
