package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Sends the commands of drills to the leader. Confined to the thread of the simulation. */
final class Orders {
  private static final int ASKS_MAX = 10;
  private static final long END_SECONDS = 240;

  private Orders() {}

  /** Gives a command that must succeed, because nothing is wrong. */
  static void give(Cluster cluster, Request.Builder request) {
    Reply reply = askLeader(cluster, request.build());
    // An election can outlast the faults that began it. The commands, too, ask again then.
    for (int left = ASKS_MAX; left > 1 && Replies.code(reply) == ErrorCode.NOT_LEADER; left--) {
      cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(1));
      reply = askLeader(cluster, request.build());
    }
    Check.that(Replies.isOk(reply), "%s has failed: %s", request.getBodyCase(), reply.getMessage());
  }

  /** Gives a command that may fail, unless no master leads. */
  static void maybeGive(Cluster cluster, Request.Builder request) {
    if (cluster.masters().isLeading()) {
      Reply reply = askLeader(cluster, request.build());
      cluster.time().note("operator", request.getBodyCase() + ": " + Replies.code(reply));
    }
  }

  private static Reply askLeader(Cluster cluster, Request request) {
    return ask(cluster, cluster.masters().leaderAddress(), request);
  }

  static Reply ask(Cluster cluster, String address, Request request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(address, request, TimeUnit.MINUTES.toNanos(1), answer::complete);
    cluster.await("an answer", END_SECONDS, answer::isDone);
    return answer.join();
  }
}
