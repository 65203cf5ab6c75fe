package io.lockstep.metadata.raft;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.StateMachine.DataApi;

/**
 * Puts a test's code into a running Ratis, so that the product needs no switch for faults.
 * Immutable.
 *
 * @param log the log itself, whose calls are not announced
 */
record RatisHooks(Division division, RaftLog log) {
  static RatisHooks of(MasterRaft master) {
    Division division = (Division) get(master.masters(), "division");
    return new RatisHooks(division, division.getRaftLog());
  }

  /** Announces each call of the log by its name, on the calling thread and before it begins. */
  void beforeEachCall(Consumer<String> listener) {
    Object announcing =
        Proxy.newProxyInstance(
            RaftLog.class.getClassLoader(),
            new Class<?>[] {RaftLog.class},
            (_, method, arguments) -> {
              listener.accept(method.getName());
              // Some belong to an interface that is not public.
              method.setAccessible(true);
              try {
                return method.invoke(log, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
    replace(get(get(division, "state"), "log"), "value", _ -> announcing);
  }

  /** Wraps what Ratis calls before each flush and at each truncation. */
  void wrapData(UnaryOperator<DataApi> wrapper) {
    replace(division.getStateMachine(), "segmentNames", old -> wrapper.apply((DataApi) old));
  }

  /** Wraps the file to which Ratis writes now. Only for the thread that writes the log. */
  void wrapChannel(UnaryOperator<FileChannel> wrapper) {
    Object buffered = get(get(get(log, "fileLogWorker"), "out"), "out");
    replace(buffered, "fileChannel", old -> wrapper.apply((FileChannel) old));
  }

  /** What this leader knows of the others. */
  List<FollowerInfo> followers() {
    Object leader = ((AtomicReference<?>) get(get(division, "role"), "leaderState")).get();
    List<FollowerInfo> followers = new ArrayList<>();
    ((Iterable<?>) get(leader, "senders"))
        .forEach(sender -> followers.add(((LogAppender) sender).getFollower()));
    return followers;
  }

  private static Object get(Object owner, String name) {
    try {
      return field(owner.getClass(), name).get(owner);
    } catch (IllegalAccessException e) {
      throw new LinkageError(name, e);
    }
  }

  private static void replace(Object owner, String name, UnaryOperator<Object> change) {
    try {
      field(owner.getClass(), name).set(owner, change.apply(get(owner, name)));
    } catch (IllegalAccessException e) {
      throw new LinkageError(name, e);
    }
  }

  private static Field field(Class<?> type, String name) {
    try {
      Field field = type.getDeclaredField(name);
      field.setAccessible(true);
      return field;
    } catch (NoSuchFieldException e) {
      if (type.getSuperclass() == null) {
        throw new LinkageError("this version of Ratis has no field " + name, e);
      }
      return field(type.getSuperclass(), name);
    }
  }
}
