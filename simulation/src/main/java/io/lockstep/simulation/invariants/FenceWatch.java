package io.lockstep.simulation.invariants;

import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a member takes no change of an older term after it has listed its marks for a newer
 * lockd (P5). Confined to the thread of the simulation.
 */
final class FenceWatch implements DaemonWatch {
  private final String host;
  private final BiConsumer<String, String> violated;
  private final Map<Long, Long> listedTermBySet = new HashMap<>();

  FenceWatch(String host, BiConsumer<String, String> violated) {
    this.host = host;
    this.violated = violated;
  }

  @Override
  public void onRestart() {
    listedTermBySet.clear();
  }

  @Override
  public Consumer<Reply> onArrived(Request request, Role sender) {
    if (request.hasListMarks() && sender == Role.MASTER) {
      return reply -> onListed(request.getListMarks(), reply);
    }
    ObjectContext change = change(request);
    if (change == null || change.getTerm() >= listedTermBySet.getOrDefault(change.getSet(), 0L)) {
      return ANY_ANSWER;
    }
    return reply -> {
      if (Replies.isOk(reply)) {
        violated.accept(
            "inode " + change.getInode(),
            "P5 " + host + " took a change of term " + change.getTerm() + " after a newer listing");
      }
    };
  }

  private void onListed(ListMarks listing, Reply reply) {
    if (Replies.isOk(reply)) {
      listedTermBySet.merge(listing.getSet(), listing.getTerm(), Math::max);
    }
  }

  /** Null unless the request changes the bytes of an object. */
  static @Nullable ObjectContext change(Request request) {
    return switch (request.getBodyCase()) {
      case WRITE_OBJECT -> request.getWriteObject().getContext();
      case TRUNCATE_OBJECT -> request.getTruncateObject().getContext();
      case ALLOCATE_OBJECT -> request.getAllocateObject().getContext();
      default -> null;
    };
  }
}
