package io.lockstep.metadata.server.room;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refuses the {@link GrowingRequests} while no majority of the masters has room (P47). That happens
 * before the log, because all masters must execute it alike, whatever their disks hold.
 *
 * <p>Changes that were written behind cannot be refused, so all delegations are recalled first.
 *
 * <p>Confined to the master agent, but for what says otherwise.
 */
public final class RoomGate {
  private static final Logger LOG = LoggerFactory.getLogger(RoomGate.class);

  public static final Reply REFUSAL =
      Replies.failure(
          ErrorCode.NO_SPACE,
          "the disks of the masters are full: delete files or snapshots, or a volume with --now, or see: lockstep doctor");

  private final MasterContext context;
  private final DelegationRecalls delegations;
  private final BooleanSupplier lacksRoom;
  private volatile boolean closed;
  private boolean recalling;

  public RoomGate(MasterContext context, DelegationRecalls delegations, BooleanSupplier lacksRoom) {
    this.context = context;
    this.delegations = delegations;
    this.lacksRoom = lacksRoom;
  }

  /** Call it regularly while this master leads, and when a master has reported. */
  public void look() {
    boolean lacks = lacksRoom.getAsBoolean();
    if (lacks) {
      maybeRecall();
    }
    if (lacks && !closed) {
      LOG.warn("no majority of the masters has room, so new names and attributes get ENOSPC");
    } else if (closed && !lacks) {
      LOG.info("a majority of the masters has room again");
    }
    closed = lacks;
  }

  /** One recall at a time: an unbroken series would end the session of a slow mount. */
  private void maybeRecall() {
    List<Delegation> held = recalling ? null : context.read(RoomGate::allDelegations);
    if (held != null && !held.isEmpty()) {
      recalling = true;
      delegations.recall(held, context.times().operationNs(), _ -> recalling = false);
    }
  }

  /** For each session that holds any directory, one delegation that stands for all. */
  private static List<Delegation> allDelegations(KvReader state) {
    return new Catalogue(state)
        .sessions().stream()
            .map(session -> Delegation.newBuilder().setSession(session.getSession()).build())
            .filter(all -> Delegations.isHeld(state, all))
            .toList();
  }

  /** By any thread. Whether no directory may be delegated. */
  public boolean isClosed() {
    return closed;
  }

  /** By any thread. Whether the request must get the {@link #REFUSAL}. */
  public boolean refuses(Request request) {
    return closed
        && Boolean.TRUE.equals(context.read(state -> GrowingRequests.grows(state, request)));
  }
}
