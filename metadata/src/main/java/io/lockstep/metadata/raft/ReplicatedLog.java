package io.lockstep.metadata.raft;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.room.Footprint;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The interface of the master's replicated log and of the state that its entries have produced. In
 * production this is Ratis with RocksDB ({@link MasterRaft}), in the simulator a model.
 */
public interface ReplicatedLog extends AutoCloseable {
  /** Opens the log of one master; nothing runs before {@link #start}. */
  interface Opener {
    ReplicatedLog open(RaftEvents events) throws IOException;
  }

  /** Receives the result of a proposed entry, exactly once. */
  interface Handler {
    /** The entry was committed and executed. */
    void onExecuted(List<Reply> replies);

    /** Not executed. With DISCONNECTED or TIMED_OUT, it may still be executed later. */
    void onFailed(ErrorCode code, String message);
  }

  /** The cluster that the log belongs to. */
  long cluster();

  /** Serves the requests about masters, {@link MasterGroup#KINDS}. A model has only one master. */
  default RequestHandler masters() {
    return (_, payload, responder) -> {
      payload.release();
      responder.fail(ErrorCode.BAD_REQUEST, "this cluster has one master");
    };
  }

  /** Sets the address at which others reach this master. Call before the start. */
  default void announce(String hostAndPort) {}

  /** The address of the leading master; empty if it is not known. */
  default String leaderAddress() {
    return "";
  }

  /** The addresses of all masters; empty if this one is alone. */
  default List<String> masterAddresses() {
    return List.of();
  }

  /** The addresses of the other masters by their names, also of those without a vote. */
  default Map<String, String> otherMasters() {
    return Map.of();
  }

  /** Why this master waits for one with a newer log (P30); empty if it does not. */
  default String oldLog() {
    return "";
  }

  /** The masters, as this one knows them. A model names none. */
  default ListMastersReply group() {
    return ListMastersReply.getDefaultInstance();
  }

  /** The room that this log and its state take on a disk. A model has no disk. */
  default Optional<Footprint> footprint() {
    return Optional.empty();
  }

  /** Whether this master believes that it leads and has executed what was committed before. */
  default boolean leads() {
    return true;
  }

  /**
   * Whether this master leads for sure, so that what it reads is the newest state. A leader that
   * was suspended or cut off does not know that another one leads.
   */
  default boolean hasLease() {
    return true;
  }

  /** Whether this master led at a time at which it had no lease. Any thread. */
  default LeaderLease.Proof proofOfLead(long atNs) {
    return LeaderLease.Proof.NONE;
  }

  /** The time since this master has heard another leader; {@link Long#MAX_VALUE} = not known. */
  default long leaderSilenceNs() {
    return Long.MAX_VALUE;
  }

  /** Starts the log. Returns before there is a leader: see {@link RaftEvents#onLeading}. */
  void start() throws IOException;

  /** The current state, to be closed soon. Null before the start and after the end. */
  KvStore.Snapshot snapshot();

  /** The feature level of the current state; the first one while there is no state. */
  default int level() {
    try (KvStore.Snapshot state = snapshot()) {
      return state == null ? FeatureLevel.FIRST : new Catalogue(state).level();
    }
  }

  /** Index of the last executed entry. */
  long appliedIndex();

  void propose(LogEntry entry, Handler handler);

  @Override
  void close() throws IOException;
}
