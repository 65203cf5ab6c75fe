package io.lockstep.simulation.invariants;

import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.function.Consumer;

/**
 * Checks the answers of one storage daemon against what happens on its disk. Confined to the thread
 * of the simulation.
 */
interface DaemonWatch extends SimDisk.Observer {
  Consumer<Reply> ANY_ANSWER = _ -> {};

  /** A new run begins. The former one answers nothing any more. */
  void onRestart();

  /** Returns the check for the answer to this request. */
  Consumer<Reply> onArrived(Request request, Role sender);
}
