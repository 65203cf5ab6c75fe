package io.lockstep.lockd.server;

import io.lockstep.lincheck.StillClock;
import io.lockstep.lockd.lease.NameLeases;
import io.lockstep.lockd.lease.NameLimits;
import io.lockstep.wire.LocalResponder;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ReleaseNames;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/** One directory, two sessions that lease it and change it. */
@Param(name = "session", gen = IntGen.class, conf = "1:2")
public class NameServerOperations {
  private static final Responder NOBODY = new LocalResponder(null, (reply, payload) -> {});

  private static final List<Long> DIRECTORY = List.of(7L);
  private static final Request[] RELEASES = {releasing(0), releasing(1), releasing(2)};

  private final NameServer server =
      new NameServer(
          new NameLeases(new NameLimits(0, 0, 1, 1, 1, 10, 10, 10)),
          new SessionPushes(),
          StillClock.ZERO,
          stubborn -> {});

  public NameServerOperations() {
    server.onStarted(List.of());
  }

  private static Request releasing(long session) {
    ReleaseNames.Item item = ReleaseNames.Item.newBuilder().setDirectory(7).setLease(1).build();
    return Request.newBuilder()
        .setSession(session)
        .setReleaseNames(ReleaseNames.newBuilder().addLeases(item))
        .build();
  }

  @Operation
  public boolean grant(@Param(name = "session") int session) {
    return server.tryGrant(session, 7, 1);
  }

  @Operation
  public String change(@Param(name = "session") int session) {
    AtomicReference<String> answer = new AtomicReference<>("none");
    server.recall(session, DIRECTORY, null, 1, code -> answer.set(code.name()));
    return answer.get();
  }

  @Operation
  public void release(@Param(name = "session") int session) {
    server.release(RELEASES[session], NOBODY);
  }
}
