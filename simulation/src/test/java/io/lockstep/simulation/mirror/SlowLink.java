package io.lockstep.simulation.mirror;

import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Request;

/** Sends the source's answers through one queue of 20 Mbit/s and 50 ms, and counts them. */
final class SlowLink implements MirrorStage.Tap {
  static final long BYTES_PER_SECOND = 2_500_000;

  private static final long DELAY_NS = 50_000_000;

  private final MirrorStage stage;
  private long freeNs;
  private int calls;

  /** Without the renewals of the session, which go with time. */
  int messages;

  long sizeBytes;
  int callsMax;
  long queueNsMax;

  /** When the first read came, and when the last one was answered. */
  long firstNs;

  long lastNs;

  SlowLink(MirrorStage stage) {
    this.stage = stage;
    stage.tap = this;
  }

  @Override
  public Responder onRequest(Request request, Responder responder) {
    if (!stage.isForSource(responder)) {
      return responder;
    }
    VirtualTime time = stage.cluster.time();
    int read = request.hasReadObject() ? 1 : 0;
    messages += request.hasRenewSession() ? 0 : 1;
    callsMax = Math.max(callsMax, ++calls);
    firstNs = firstNs == 0 && read == 1 ? time.nowNs() : firstNs;
    return responder.through((reply, payload) -> {
      long frame = (long) reply.getSerializedSize() + payload.sizeBytes();
      sizeBytes += frame + request.getSerializedSize();
      freeNs = Math.max(freeNs, time.nowNs()) + frame * MirrorStage.SECOND_NS / BYTES_PER_SECOND;
      queueNsMax = Math.max(queueNsMax, freeNs - time.nowNs());
      lastNs = read == 1 ? freeNs + DELAY_NS : lastNs;
      time.at(
          freeNs + DELAY_NS,
          "link",
          () -> {
            calls--;
            responder.reply(reply, payload);
          });
    });
  }

  /** How fast so many bytes were read. */
  long bytesPerSecond(long readBytes) {
    return readBytes * MirrorStage.SECOND_NS / (lastNs - firstNs);
  }
}
