package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.MasterRaft;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.context.VolumeRows;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ListVolumesReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;

/**
 * Answers requests with {@code stale_ok}: lists and reads of names, on every master, also if there
 * is no leader.
 *
 * <p>Each answer comes from one pinned generation of the store, so it is whole even while another
 * master's state is installed (I8). It names the last log entry of that state. Immutable.
 */
public final class StaleReads {
  private final ReplicatedLog log;
  private final Namespace namespace;
  private final VolumeRows volumes;
  private final QueryThreads threads;

  public StaleReads(ReplicatedLog log, Namespace namespace, QueryThreads threads) {
    this.log = log;
    this.namespace = namespace;
    this.volumes = new VolumeRows(namespace);
    this.threads = threads;
  }

  /** Whether {@code request} may be answered here without the lead. */
  public static boolean serves(Request request) {
    return request.getStaleOk()
        && request.getSnapshot() == 0
        && (request.hasListVolumes() || Namespace.isQuery(request));
  }

  /** Called on any thread. */
  public void onRequest(Request request, Responder responder) {
    threads.execute(
        request.getSession(),
        () -> responder.reply(read(request)),
        code -> responder.fail(code, "this master cannot answer this now"));
  }

  private Reply read(Request request) {
    try (KvStore.Snapshot state = log.snapshot()) {
      if (state == null) {
        return Replies.failure(ErrorCode.CLOSING, "this master is starting or stopping");
      }
      return read(state, request).toBuilder().setApplied(MasterRaft.appliedIndex(state)).build();
    }
  }

  private Reply read(KvReader state, Request request) {
    return request.hasListVolumes()
        ? Reply.newBuilder()
            .setListVolumes(ListVolumesReply.newBuilder().addAllVolumes(volumes.all(state)))
            .build()
        : namespace.query(state, request);
  }
}
