package io.lockstep.tools.process;

import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.client.MountClient;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.wire.Payload;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.RequestRouter;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ListOperationsReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyServer;
import io.lockstep.wire.netty.ServerOptions;
import java.io.IOException;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Answers requests of the command line about the mount's side of the locks and the operations under
 * way. It listens on a loopback port, which the mount's ready file names, and requires the
 * cluster's secret. Immutable.
 */
final class MountAdmin implements RequestHandler, AutoCloseable {
  private static final String HOST = "127.0.0.1";

  private final ReplicationClient files;
  private final MountClient client;
  private final Vfs vfs;
  private final LongSupplier session;
  private final NettyServer server;

  private MountAdmin(
      ReplicationClient files,
      MountClient client,
      Vfs vfs,
      LongSupplier session,
      Credentials secret) {
    this.files = files;
    this.client = client;
    this.vfs = vfs;
    this.session = session;
    RequestRouter router =
        RequestRouter.builder()
            .route(this, Set.of(BodyCase.DUMP_LOCKS, BodyCase.LIST_OPERATIONS))
            .build();
    this.server =
        new NettyServer(
            new ServerOptions(HOST, 0, secret, Identity.of(Role.CLIENT), Fatal.INSTANCE), router);
  }

  /** Starts listening on a free port. */
  static MountAdmin start(
      ReplicationClient files,
      MountClient client,
      Vfs vfs,
      LongSupplier session,
      Credentials secret)
      throws IOException {
    MountAdmin admin = new MountAdmin(files, client, vfs, session, secret);
    admin.server.start();
    return admin;
  }

  String address() {
    return HOST + ":" + server.port();
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    payload.release();
    if (request.hasListOperations()) {
      responder.reply(Reply.newBuilder().setListOperations(operations()).build());
    } else {
      dumpLocks(responder);
    }
  }

  private ListOperationsReply operations() {
    long nowNs = vfs.clock().nowNs();
    ListOperationsReply.Builder reply = ListOperationsReply.newBuilder();
    for (OperationLog.InFlight operation : vfs.operations().inFlight()) {
      reply
          .addRowsBuilder()
          .setKind(operation.kind().name())
          .setInode(operation.inode())
          .setPid(operation.pid())
          .setAgeMs(Math.max(0, TimeUnit.NANOSECONDS.toMillis(nowNs - operation.startNs())))
          .setPhase(operation.phase());
    }
    vfs.operations()
        .totals()
        .forEach((kind, totals) -> reply.putFailed(kind.toUpperCase(Locale.ROOT), totals.failed()));
    client.describeWaiting().ifPresent(reply::setWaiting);
    reply.addAllLostFiles(client.describeLostFiles());
    return reply.setBinaryLinks(vfs.binaryLinks()).build();
  }

  private void dumpLocks(Responder responder) {
    files.dump(dump ->
        client
            .locks()
            .counters(counters ->
                responder.reply(
                    Reply.newBuilder()
                        .setDumpLocks(
                            dump.setSession(session.getAsLong())
                                .putAllCounters(counters)
                                .putAllCounters(vfs.counters()))
                        .build())));
  }

  @Override
  public void close() {
    server.close();
  }
}
