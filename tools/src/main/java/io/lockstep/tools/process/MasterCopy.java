package io.lockstep.tools.process;

import io.lockstep.tools.UserError;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Finds out whether a master runs twice, because its directory was copied to another machine. The
 * two would have one name and two votes. Also keeps a restored master from leading beside another
 * one. Immutable.
 *
 * @param peers connections of the master that starts
 * @param master its name
 * @param address where it listens
 * @param alone whether it would lead without asking others, as after a restore
 */
record MasterCopy(PeerDirectory peers, String master, String address, boolean alone) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(1);

  /**
   * Fails if a master with this name answers at another address. It asks the masters that are known
   * and those that they know. Nobody has to answer.
   *
   * @param known addresses of masters
   */
  void refuse(Collection<String> known) throws UserError {
    Set<String> elsewhere = new HashSet<>();
    for (ListMastersReply reply : ask(new HashSet<>(known))) {
      refuse(reply);
      for (MasterRow row : reply.getMastersList()) {
        if (row.getMaster().equals(master) && !row.getAddress().isEmpty()) {
          elsewhere.add(row.getAddress());
        }
      }
    }
    elsewhere.removeAll(known);
    for (ListMastersReply reply : ask(elsewhere)) {
      refuse(reply);
    }
  }

  private void refuse(ListMastersReply reply) throws UserError {
    if (reply.getSelf().equals(master)) {
      throw UserError.failed(
          "master %s runs on another machine already: one of the two directories is a copy; keep"
              + " the one that was used last, and let the other machine join with a new token",
          master);
    }
    for (MasterRow row : reply.getMastersList()) {
      if (alone && row.getLeads() && !row.getMaster().equals(master)) {
        throw UserError.failed(
            "master %s at %s leads this cluster, and this one would lead beside it; move the directory of this one away,"
                + " and let it join with an empty one",
            row.getMaster(), row.getAddress());
      }
    }
  }

  /** What those of them say that answer, but for this master itself. */
  private List<ListMastersReply> ask(Set<String> masters) {
    Request request = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    List<CompletableFuture<ListMastersReply>> asked = new ArrayList<>();
    for (String each : masters) {
      if (!each.equals(address)) {
        CompletableFuture<ListMastersReply> answer = new CompletableFuture<>();
        asked.add(answer);
        peers
            .peer(each)
            .call(
                request,
                ASK_NS,
                (reply, payload) -> {
                  payload.release();
                  answer.complete(Replies.isOk(reply) ? reply.getListMasters() : null);
                });
      }
    }
    return asked.stream().map(CompletableFuture::join).filter(reply -> reply != null).toList();
  }
}
