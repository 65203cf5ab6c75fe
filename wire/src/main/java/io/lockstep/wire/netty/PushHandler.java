package io.lockstep.wire.netty;

import io.lockstep.wire.message.Push;

/** Receives pushes: messages of a server that are not replies. */
public interface PushHandler {
  /** For a process that expects no pushes. */
  PushHandler NONE = (_, _) -> {};

  /** Called on a thread of the transport, which it must not block. */
  void onPush(String address, Push push);
}
