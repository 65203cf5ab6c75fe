package io.lockstep.storage.server.replicas;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.master.Leader;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to the master that {@link Leader} names, and keeps the addresses of the masters
 * for the next run. Confined to the control agent.
 */
public final class MasterLink {
  private static final Logger LOG = LoggerFactory.getLogger(MasterLink.class);
  private static final int HOPS_MAX = 3;

  /**
   * A leader that does not answer for so long may be suspended. The next one waits for the daemons
   * for 3 s, and takes those that it has not heard by then for lost.
   */
  private static final long ANSWER_NS = TimeUnit.MILLISECONDS.toNanos(1_500);

  private final DaemonContext context;
  private final Leader leader;

  public MasterLink(DaemonContext context) {
    this.context = context;
    this.leader = new Leader(known(context));
  }

  /** Those that this run was told, and those that the last run knew: masters come and go. */
  private static List<String> known(DaemonContext context) {
    Set<String> known = new LinkedHashSet<>(context.options().masters());
    try {
      known.addAll(StorageDirectory.mastersOf(context.data().root()));
    } catch (IOException e) {
      LOG.warn("the masters of the last run cannot be read: {}", IoReason.withFile(e));
    }
    return List.copyOf(known);
  }

  /** Learns the addresses of all masters from one of them; none = it knows only itself. */
  void onMasters(List<String> all) {
    try {
      if (leader.onMasters(all)) {
        context.data().keepMasters(List.copyOf(all));
      }
    } catch (IOException e) {
      LOG.warn("the addresses of the masters cannot be stored: {}", IoReason.withFile(e));
    }
  }

  /** Asks once, following NOT_LEADER. The answer arrives on the control agent. */
  public void ask(Request request, Consumer<Reply> onReply) {
    ask(request, HOPS_MAX, onReply);
  }

  private void ask(Request request, int hops, Consumer<Reply> onReply) {
    String asked = leader.current();
    context
        .peers()
        .peer(asked)
        .call(
            request,
            Math.min(ANSWER_NS, context.options().callTimeoutNs()),
            (reply, payload) -> {
              payload.release();
              context.toControl(() -> onAnswer(request, asked, hops, reply, onReply));
            });
  }

  private void onAnswer(
      Request request, String asked, int hops, Reply reply, Consumer<Reply> onReply) {
    ErrorCode code = Replies.code(reply);
    boolean elsewhere =
        code == ErrorCode.NOT_LEADER
            || code == ErrorCode.TIMED_OUT
            || code == ErrorCode.DISCONNECTED;
    if (elsewhere) {
      leader.onFailure(asked, reply.getLeader(), context.control().clock().nowNs());
    }
    if (elsewhere && hops > 0 && !leader.current().equals(asked)) {
      ask(request, hops - 1, onReply);
    } else {
      onReply.accept(reply);
    }
  }
}
