package io.lockstep.simulation.mirror;

import static io.lockstep.simulation.work.Application.CALLER;
import static io.lockstep.simulation.work.Application.bytes;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.MirrorPosition;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import java.nio.ByteBuffer;
import java.util.Random;

/** A healthy cluster with two sites, which shows a test the requests of the mirror's services. */
final class MirrorStage implements AutoCloseable {
  static final long SECOND_NS = 1_000_000_000L;

  /** Gets a request of a service before its server does. */
  interface Tap {
    /** Returns the responder that the server is to use. */
    Responder onRequest(Request request, Responder responder);
  }

  static final int MIB = 1 << 20;
  static final Tap NONE = (request, responder) -> responder;

  final Cluster cluster;
  final TwoSites sites;
  Tap tap = NONE;

  MirrorStage(long seed, int replicas, long segmentBytes) {
    Variants variants =
        Variants.production()
            .withHandlers((host, handler) ->
                new RequestHandler() {
                  @Override
                  public void onRequest(Request request, Payload payload, Responder responder) {
                    boolean service = responder.peer().address().startsWith("mirror");
                    handler.onRequest(
                        request, payload, service ? tap.onRequest(request, responder) : responder);
                  }

                  @Override
                  public void onDisconnected(PeerIdentity peer) {
                    handler.onDisconnected(peer);
                  }
                });
    cluster = new Cluster(seed, replicas, 0, variants);
    if (Boolean.getBoolean("story")) {
      cluster.time().tell(System.out::println);
    }
    cluster.start();
    sites = new TwoSites(cluster, new Chance(seed).stream("sites"), replicas, segmentBytes);
  }

  /** Writes random bytes to a file, which is created if necessary. Returns its inode. */
  static long write(Vfs vfs, long directory, String name, long offset, int length) throws Outcome {
    Files.Created file =
        vfs.files().create(CALLER, directory, bytes(name), 0644, OpenMode.READ_WRITE);
    Random random = new Random(file.attributes().getInode() + offset + length);
    for (int at = 0; at < length; at += MIB) {
      byte[] bytes = new byte[Math.min(MIB, length - at)];
      random.nextBytes(bytes);
      vfs.files().write(file.handle(), offset + at, ByteBuffer.wrap(bytes), false);
    }
    vfs.files().flush(file.handle());
    vfs.files().release(file.handle());
    return file.attributes().getInode();
  }

  /** The same in the source's root. */
  long write(String name, long offset, int length) {
    long[] inode = {0};
    sites.run(
        sites.source(), vfs -> inode[0] = write(vfs, vfs.options().root(), name, offset, length));
    return inode[0];
  }

  /** Gives the source a directory with so many files. */
  void fill(String name, int count, int sizeBytes) {
    sites.run(
        sites.source(),
        vfs -> {
          long made = vfs.makeDirectory(CALLER, vfs.options().root(), bytes(name), 0755).getInode();
          for (int i = 0; i < count; i++) {
            write(vfs, made, "file-" + i, 0, sizeBytes);
          }
        });
  }

  /** Whether the request goes over the link between the sites. */
  boolean isForSource(Responder responder) {
    SessionRecord session =
        cluster.masters().catalogue(all -> all.session(responder.peer().session()));
    return session != null && session.getKind() == SessionKind.MIRROR_READER;
  }

  /** Runs this as the next event. */
  void soon(Runnable task) {
    cluster.time().at(cluster.time().nowNs(), "test", task);
  }

  void sleep(long seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }

  void restartService() {
    sites.service(0).host().crash();
    sites.start(sites.service(0));
  }

  /** All storage daemons lose what they have not synced. */
  void blackout() {
    cluster.storages().forEach(StorageNode::killLosingUnsynced);
    cluster.storages().forEach(StorageNode::start);
  }

  /** Where the open round stands. */
  MirrorPosition position() {
    return position(sites.row().getRecord().getRound().getPosition());
  }

  static MirrorPosition position(ByteString logged) {
    try {
      return MirrorPosition.parseFrom(logged);
    } catch (InvalidProtocolBufferException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void close() {
    cluster.close();
  }
}
