package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ReturnStage.begin;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A mount that reaches the master in time has a session that it can use (P5, P11, P32). */
class SessionSurvivalTest {
  @Test
  @Tag("long")
  void mountIsNotDismissedForARecallThatItCouldNotHear() {
    returnJustInTime();
    Patch bug =
        Patch.of("io.lockstep.metadata.server.sessions.Sessions", "> lifeNs / 2", "> lifeNs");
    assertThat(bug.assertCaughtBy(SessionSurvivalTest::returnJustInTime))
        .contains("the session is open");
  }

  private static void returnJustInTime() {
    try (ReturnStage it = new ReturnStage() {}) {
      // A younger session is never dismissed.
      it.pass(12);
      long session = it.away.session();
      assertThat(it.exists(it.away, "new")).isFalse();
      it.cluster.network().swallowPushes(true);
      CompletableFuture<?> recalling = it.mkdir(it.other, "new");
      it.pass(2);
      it.cut();
      it.pass(7);
      // The renewals arrive before the time for the recall is over, and the recall after that.
      it.cluster.network().mend("mount1", "master");
      it.pass(2);
      assertThat(recalling).isNotDone();
      it.mend();
      it.end(recalling);
      it.pass(10);

      assertThat(it.isOpen(session)).as("the session is open").isTrue();
    }
  }

  @Test
  @Tag("long")
  void renewalsDoNotWaitBehindARequestOfAnOldConnection() {
    reconnectWhileARequestWaits();
    Patch bug =
        Patch.of("io.lockstep.wire.netty.SessionConnectionTable", "server != Role.MASTER", "true");
    assertThat(bug.assertCaughtBy(SessionSurvivalTest::reconnectWhileARequestWaits))
        .contains("the session is open");
  }

  private static void reconnectWhileARequestWaits() {
    try (ReturnStage it = new ReturnStage() {}) {
      long session = it.other.session();
      assertThat(it.exists(it.away, "new")).isFalse();
      it.cluster.network().swallowPushes(true);
      CompletableFuture<?> recalling = it.mkdir(it.other, "new");
      it.pass(1);
      it.cluster.network().reset("mount2", "master");
      it.pass(12);
      assertThat(recalling).isNotDone();

      assertThat(it.isOpen(session)).as("the session is open").isTrue();
      it.mend();
      it.end(recalling);
    }
  }

  @Test
  @Tag("long")
  void repeatedOpenGetsNoSessionThatIsEnding() {
    repeatAnOpenAsItsSessionExpires();
    Patch bug =
        Patch.of(
            "io.lockstep.metadata.server.SessionOpening",
            "lasting.sessions().isEnding(reply.getSession().getSession())",
            "false");
    assertThat(bug.assertCaughtBy(SessionSurvivalTest::repeatAnOpenAsItsSessionExpires))
        .contains("the session is open");
  }

  private static void repeatAnOpenAsItsSessionExpires() {
    StallingLog log = new StallingLog();
    try (ReturnStage it = new ReturnStage(1, Variants.production().withLog(log::wrap)) {}) {
      // Nobody renews this session, as if the answer had been lost.
      long first = it.end(tryToOpen(it)).getSession().getSession();
      it.pass(9);
      // The next try enters the log before the session's end, and is executed after the expiry.
      log.stalled = true;
      CompletableFuture<Reply> repeated = tryToOpen(it);
      it.cluster
          .masters()
          .leader()
          .host()
          .after(Duration.ofMillis(1_800).toNanos(), "the log goes on", log::resume);
      long session = it.end(repeated).getSession().getSession();
      it.pass(1);

      assertThat(it.isOpen(first)).isFalse();
      assertThat(it.isOpen(session)).as("the session is open").isTrue();
    }
  }

  /** Sends the request of a starting mount. All its tries have the same number. */
  private static CompletableFuture<Reply> tryToOpen(ReturnStage it) {
    OpenSession.Builder open =
        OpenSession.newBuilder()
            .setVolume(Cluster.VOLUME)
            .setVersion(Build.current("").text())
            .setAttempt(1);
    Request request = Request.newBuilder().setOpenSession(open).build();
    return begin(it.away, () -> it.away.ask(request, Duration.ofSeconds(5).toNanos()));
  }

  /** Holds back the entries of a log, as a slow disk does. */
  private static final class StallingLog {
    private final List<Runnable> held = new ArrayList<>();
    boolean stalled;

    ReplicatedLog wrap(ReplicatedLog log) {
      return (ReplicatedLog)
          Proxy.newProxyInstance(
              ReplicatedLog.class.getClassLoader(),
              new Class<?>[] {ReplicatedLog.class},
              (proxy, method, arguments) -> {
                if (stalled && method.getName().equals("propose")) {
                  held.add(() ->
                      log.propose((LogEntry) arguments[0], (ReplicatedLog.Handler) arguments[1]));
                  return null;
                }
                return method.invoke(log, arguments);
              });
    }

    void resume() {
      stalled = false;
      held.forEach(Runnable::run);
    }
  }
}
