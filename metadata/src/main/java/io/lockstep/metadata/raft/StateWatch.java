package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.wire.Calls;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DigestRow;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.OpenCheckpoint;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Stops a master that the others have outvoted, or that has found damage in its state. {@link
 * StateRepair} then replaces the state.
 *
 * <p>A damaged master stops only once another one offers a checked checkpoint. Until then it may
 * have the only copy, and RocksDB returns no damaged row. Confined to its agent.
 */
final class StateWatch {
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);
  private static final Request LIST =
      Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();

  private final Path directory;
  private final MasterGroup group;
  private final Checkpoints checkpoints;
  private final PeerDirectory peers;
  private final Agent agent;
  private final RaftEvents events;

  StateWatch(
      Path directory,
      MasterGroup group,
      Checkpoints checkpoints,
      PeerDirectory peers,
      Agent agent,
      RaftEvents events) {
    this.directory = directory;
    this.group = group;
    this.checkpoints = checkpoints;
    this.peers = peers;
    this.agent = agent;
    this.events = events;
  }

  void askLater() {
    agent.schedule(PAUSE_NS, this::ask);
  }

  private void ask() {
    MasterDamage damage = checkpoints.health().damage();
    Request question = damage == null ? LIST : checkpoint();
    Map<String, CompletableFuture<Reply>> calls = new TreeMap<>();
    group
        .others()
        .forEach((name, address) ->
            calls.put(
                name,
                address.isEmpty()
                    ? CompletableFuture.completedFuture(Replies.OK)
                    : Calls.async(peers.peer(address), question, PAUSE_NS)));
    CompletableFuture<?> _ =
        CompletableFuture.allOf(calls.values().toArray(CompletableFuture<?>[]::new))
            .thenRun(() ->
                agent.schedule(
                    0,
                    damage == null
                        ? () -> compare(calls)
                        : () -> maybeStop(damage, calls.values())));
  }

  private Request checkpoint() {
    Checkpoint own = checkpoints.newest();
    return Request.newBuilder()
        .setOpenCheckpoint(
            OpenCheckpoint.newBuilder().setMinIndex(own == null ? 1 : own.getIndex()))
        .build();
  }

  private void maybeStop(MasterDamage damage, Collection<CompletableFuture<Reply>> calls) {
    if (calls.stream().anyMatch(call -> call.join().hasOpenCheckpoint())) {
      events.onFailure(OldLog.STOPS, damage);
    } else {
      askLater();
    }
  }

  private void compare(Map<String, CompletableFuture<Reply>> calls) {
    List<ListMastersReply> answers = new ArrayList<>();
    calls.forEach((name, call) -> {
      ListMastersReply answer = call.join().getListMasters();
      // Another master may have that address by now, and must not count twice.
      if (answer.getSelf().equals(name)) {
        answers.add(answer);
      }
    });
    StateComparison comparison =
        new StateComparison(
            group.list().getListMasters().getDigestsList(), answers, calls.size() + 1);
    checkpoints.health().onCompared(comparison.differing());
    Optional<DigestRow> outvoted = comparison.outvotedAt();
    if (outvoted.isPresent()) {
      events.onFailure(OldLog.STOPS, giveUp(outvoted.get().getIndex()));
    } else {
      askLater();
    }
  }

  private IOException giveUp(long index) {
    try {
      StateRepair.markOutvoted(directory);
      return MasterDamage.ofState(
          "the metadata in "
              + directory
              + " is wrong: after entry "
              + index
              + " of the log, it differs from that of most masters",
          null);
    } catch (IOException e) {
      return e;
    }
  }
}
