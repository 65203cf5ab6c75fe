package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptConfig;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Tells the members of a replica set which other sets their volume has, before one of their files
 * gets a segment (P31). A master that is restored from an older backup learns from them what it
 * lacks. That costs one round for each new set or epoch. Confined to the master agent.
 */
public final class SetLists {
  private static final int ROUNDS_MAX = 4096;

  /** A list only grows, so its length identifies it. */
  private record Round(long set, long epoch, int length) {}

  private final MasterContext ports;
  private final Daemons daemons;
  private final ReplicaSets sets;
  private final Set<Round> done = new HashSet<>();

  public SetLists(MasterContext ports, Daemons daemons, ReplicaSets sets) {
    this.ports = ports;
    this.daemons = daemons;
    this.sets = sets;
  }

  /** Answers OK when this file may get a segment in any set that its volume has now. */
  public void beforeSegment(long inode, Consumer<Reply> then) {
    Attributes file = ports.read(state -> new Namespace().attributes(state, inode));
    if (file == null) {
      then.accept(Replies.OK);
    } else {
      tell(file.getSet(), then);
    }
  }

  private void tell(long set, Consumer<Reply> then) {
    SetConfig config = sets.config(set);
    Set<Long> list = sets.volumeSets(set);
    Round round = new Round(set, sets.epoch(set), list.size());
    if (config == null || list.isEmpty() || done.contains(round)) {
      then.accept(Replies.OK);
      return;
    }
    SetConfigMessage.Builder message =
        Convert.message(config, daemons.addresses()).toBuilder().addAllVolumeSets(list);
    Request adopt =
        Request.newBuilder().setAdoptConfig(AdoptConfig.newBuilder().setConfig(message)).build();
    // A restored master misses fewer members than this, or none that is in step.
    int needed = Math.min(config.minReplicas(), config.readers().size());
    List<Boolean> stored = new ArrayList<>();
    for (Member member : config.readers()) {
      ports.ask(
          member.daemon(),
          adopt,
          ports.times().memberCallNs(),
          reply -> {
            stored.add(Replies.isOk(reply));
            int count = Collections.frequency(stored, true);
            if (Replies.isOk(reply) && count == needed) {
              if (done.size() >= ROUNDS_MAX) {
                done.clear();
              }
              done.add(round);
              then.accept(Replies.OK);
            } else if (stored.size() == config.readers().size() && count < needed) {
              then.accept(
                  Replies.failure(ErrorCode.BUSY, "the members of set " + set + " do not answer"));
            }
          });
    }
  }
}
