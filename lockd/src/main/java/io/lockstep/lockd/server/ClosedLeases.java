package io.lockstep.lockd.server;

import io.lockstep.core.Agent;
import io.lockstep.wire.Gather;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.ReleaseClosed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Asks mounts to release the leases of closed files, with one message for each mount (P20). No
 * promise depends on the answer, so nothing is repeated, and a stopped mount delays the caller only
 * for a moment. Confined to the lockd agent.
 */
final class ClosedLeases {
  /** A writer needs one round trip to the members, and two entries of the log. */
  private static final long PATIENCE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private record Question(long session, long id) {}

  private final Agent agent;
  private final SessionPushes pushers;
  private final Map<Question, Consumer<Question>> open = new HashMap<>();
  private long lastId;

  ClosedLeases(Agent agent, SessionPushes pushers) {
    this.agent = agent;
    this.pushers = pushers;
  }

  void ask(Map<Long, List<Long>> inodesBySession, Runnable then) {
    long id = ++lastId;
    List<Long> sessions = List.copyOf(inodesBySession.keySet());
    Gather<Question> answers = new Gather<>(sessions.size(), _ -> then.run());
    for (int i = 0; i < sessions.size(); i++) {
      long session = sessions.get(i);
      open.put(new Question(session, id), answers.part(i));
      ReleaseClosed.Builder body =
          ReleaseClosed.newBuilder().setId(id).addAllInodes(inodesBySession.get(session));
      boolean sent = pushers.push(session, Push.newBuilder().setReleaseClosed(body).build());
      agent.schedule(sent ? PATIENCE_NS : 0, () -> end(session, id));
    }
  }

  /** The session has answered, or its time is over. */
  void end(long session, long id) {
    Question question = new Question(session, id);
    Consumer<Question> then = open.remove(question);
    if (then != null) {
      then.accept(question);
    }
  }
}
