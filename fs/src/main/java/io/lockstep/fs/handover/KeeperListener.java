package io.lockstep.fs.handover;

import java.io.IOException;

/** Learns that the mount has another keeper. */
public interface KeeperListener {
  void onReplaced() throws IOException;
}
