package io.lockstep.fs.behind;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.ApplyChanges;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The extended attributes that queued changes give one inode. Immutable.
 *
 * @param values by name, in the order in which they were first set
 */
public record QueuedXattrs(Map<ByteString, ByteString> values) {
  public static final QueuedXattrs NONE = new QueuedXattrs(Map.of());

  /** The same after any change of this inode. */
  QueuedXattrs after(ApplyChanges.ChangeOrBuilder change) {
    Map<ByteString, ByteString> next = new LinkedHashMap<>(values);
    if (change.hasSetXattr()) {
      next.put(change.getSetXattr().getName(), change.getSetXattr().getValue());
    } else if (change.hasRemoveXattr()) {
      next.remove(change.getRemoveXattr().getName());
    }
    return new QueuedXattrs(Collections.unmodifiableMap(next));
  }

  /** Counted as in the attributes of an inode. */
  public int sizeBytes() {
    return values.entrySet().stream()
        .mapToInt(each -> each.getKey().size() + 1 + each.getValue().size())
        .sum();
  }
}
