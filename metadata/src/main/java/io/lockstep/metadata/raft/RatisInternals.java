package io.lockstep.metadata.raft;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.util.TimeDuration;

/**
 * All that Lockstep uses of Ratis beyond its interfaces: private members, its lock, and the names
 * of its threads. {@code RatisInternalsTest} fails if another version of Ratis changes one of them.
 * Immutable.
 */
final class RatisInternals {
  /** Room for the threads that start between counting and listing. */
  private static final int SPARE_THREADS = 64;

  private RatisInternals() {}

  /** Runs a step under the lock with which Ratis guards its role, term and followers. */
  static <T> T locked(Division division, Supplier<T> step) {
    synchronized (division) {
      return step.get();
    }
  }

  /** Proposes an entry on this thread. The server would first hand it to another one. */
  static CompletableFuture<RaftClientReply> submit(Division division, RaftClientRequest request)
      throws IOException {
    return ((RaftClientAsynchronousProtocol) division).submitClientRequestAsync(request);
  }

  /** Changes the longest election timeout. Ratis reads this final field at each use. */
  static void setElectionMax(Division division, long timeoutNs) {
    Object running = division.properties();
    try {
      field(running, "rpcTimeoutMax")
          .set(running, TimeDuration.valueOf(timeoutNs, TimeUnit.NANOSECONDS));
    } catch (ReflectiveOperationException e) {
      throw changed(e);
    }
  }

  /** Tells a leader that this follower is no longer new. */
  static void endJoin(FollowerInfo follower) {
    try {
      method(follower, "catchUp").invoke(follower);
    } catch (ReflectiveOperationException e) {
      throw changed(e);
    }
  }

  /**
   * Stores the term and the vote again, if the stored ones differ. An election writes them outside
   * of Ratis' lock, so its late write can replace the vote that has ended that election.
   */
  static void storeVote(Division division) throws IOException {
    Object state = read(division, "state");
    synchronized (division) {
      if (division.getInfo().isCandidate()) {
        // Its election may be writing the file.
        return;
      }
      try {
        method(state, "persistMetadata").invoke(state);
      } catch (InvocationTargetException e) {
        throw new IOException("the vote cannot be stored: " + e.getCause().getMessage(), e);
      } catch (ReflectiveOperationException e) {
        throw changed(e);
      }
    }
  }

  /** The executor whose only thread writes the log, as one long task. */
  static Executor logWriter(Division division) {
    return (Executor) read(read(division.getRaftLog(), "fileLogWorker"), "workerThreadExecutor");
  }

  /** Whether the thread of an election is alive. */
  static boolean runsElection(Division division) {
    ThreadGroup group = division.getThreadGroup();
    Thread[] threads = new Thread[group.activeCount() + SPARE_THREADS];
    return Arrays.stream(threads, 0, group.enumerate(threads))
        .anyMatch(thread -> thread.getName().contains("LeaderElection"));
  }

  private static Object read(Object owner, String name) {
    try {
      return field(owner, name).get(owner);
    } catch (ReflectiveOperationException e) {
      throw changed(e);
    }
  }

  private static Field field(Object owner, String name) throws NoSuchFieldException {
    Field field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  private static Method method(Object owner, String name) throws NoSuchMethodException {
    Method method = owner.getClass().getDeclaredMethod(name);
    method.setAccessible(true);
    return method;
  }

  private static LinkageError changed(ReflectiveOperationException failure) {
    return new LinkageError("this version of Ratis has other private members: " + failure, failure);
  }
}
