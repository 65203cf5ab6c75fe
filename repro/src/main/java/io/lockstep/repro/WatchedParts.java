package io.lockstep.repro;

import io.lockstep.core.Agent;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.members.FileId;
import io.lockstep.tools.process.MountParts;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Peer.ReplyHandler;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.function.LongPredicate;

/** The parts that replace those of production in an observed mount. Immutable. */
record WatchedParts(EagerLockWatch watch) implements MountParts {
  @Override
  public EagerLockHooks lockSeam() {
    return watch;
  }

  @Override
  public Peer master(Peer master, Agent agent) {
    return new LatePeer(master, agent, watch);
  }

  @Override
  public Contents contents(Contents contents) {
    return new Contents() {
      @Override
      public FileContent open(Attributes attributes) {
        return new WatchedFile(contents.open(attributes), watch);
      }

      @Override
      public Attributes overlay(Attributes fromMaster) {
        return contents.overlay(fromMaster);
      }

      @Override
      public LongPredicate releasesFromNow() {
        return contents.releasesFromNow();
      }

      @Override
      public void awaitOwner(long inode) throws Outcome {
        contents.awaitOwner(inode);
      }

      @Override
      public int readObject(FileId object, long offset, ByteBuffer target) throws Outcome {
        return contents.readObject(object, offset, target);
      }
    };
  }

  /** Delays the requests for leases and releases. Immutable. */
  private record LatePeer(Peer master, Agent agent, EagerLockWatch watch) implements Peer {
    @Override
    public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
      long delayNs =
          switch (request.getBodyCase()) {
            case ACQUIRE_LEASE -> watch.draw(Delays.Point.LOCK);
            case RELEASE_LEASE, RELEASE_LEASES -> watch.draw(Delays.Point.UNLOCK);
            default -> 0;
          };
      if (delayNs == 0) {
        master.call(request, payload, timeoutNs, onReply);
      } else {
        agent.schedule(delayNs, () -> master.call(request, payload, timeoutNs, onReply));
      }
    }
  }
}
