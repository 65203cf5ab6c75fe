package io.lockstep.metadata.server.sessions;

import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.message.SessionRecord;
import java.util.List;
import org.jetbrains.lincheck.datastructures.LongGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/**
 * The operations that Lincheck runs on {@link Sessions}: two sessions that live for 5 ns without a
 * renewal.
 */
@Param(name = "id", gen = LongGen.class, conf = "1:2")
@Param(name = "now", gen = LongGen.class, conf = "1:10")
public class SessionsOperations {
  private static final SessionRecord[] RECORDS = {
    SessionRecord.newBuilder().setSession(1).build(),
    SessionRecord.newBuilder().setSession(2).build()
  };

  private static final PeerIdentity PEER = PeerIdentity.client("a:1", 1, 1, push -> true);

  private final Sessions sessions = new Sessions(5, 1_000);

  @Operation
  public void add(@Param(name = "id") long id, @Param(name = "now") long now) {
    sessions.add(RECORDS[(int) id - 1], 1, now);
  }

  @Operation
  public void remove(@Param(name = "id") long id) {
    sessions.remove(id);
  }

  @Operation
  public boolean renew(@Param(name = "id") long id, @Param(name = "now") long now) {
    return sessions.renew(id, PEER, now);
  }

  @Operation
  public List<Long> expired(@Param(name = "now") long now) {
    return sessions.expired(now);
  }

  @Operation
  public void retry(@Param(name = "id") long id) {
    sessions.retry(id);
  }

  @Operation
  public long renewedNs(@Param(name = "id") long id) {
    return sessions.renewedNs(id, -1);
  }
}
