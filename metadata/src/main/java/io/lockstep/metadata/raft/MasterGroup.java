package io.lockstep.metadata.raft;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.raft.Membership.Master;
import io.lockstep.metadata.room.RoomReports;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterHealth;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.TransferLead;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.protocol.exceptions.LeaderNotReadyException;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.ReconfigurationInProgressException;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;

/**
 * The masters of the cluster, as one of them sees them. Serves requests to list and to change them,
 * and Ratis' own messages.
 *
 * <p>Ratis keeps who belongs to the group, in its log, and makes one change at a time. Any thread
 * may call this class.
 */
public final class MasterGroup implements RequestHandler {
  /** The requests that this class serves, on every master. */
  public static final Set<BodyCase> KINDS = kinds();

  private static Set<BodyCase> kinds() {
    Set<BodyCase> kinds =
        EnumSet.of(
            BodyCase.RAFT_MESSAGE,
            BodyCase.JOIN_MASTERS,
            BodyCase.REMOVE_MASTER,
            BodyCase.TRANSFER_LEAD,
            BodyCase.REPORT_MASTER,
            BodyCase.LIST_MASTERS);
    kinds.addAll(CheckpointServer.KINDS);
    return Set.copyOf(kinds);
  }

  private static final long TRANSFER_MS = TimeUnit.SECONDS.toMillis(5);

  private final RaftServer server;
  private final RaftServer.Division division;
  private final PeerTransport transport;
  private final CheckpointServer checkpoints;
  private final Consumer<ListMastersReply.Builder> ownState;
  private final long cluster;
  private final ClientId client = ClientId.randomId();
  private final AtomicLong calls = new AtomicLong();
  private final Map<String, MasterHealth> health = new ConcurrentHashMap<>();
  private final RoomReports room = new RoomReports(System.nanoTime());
  private volatile String address = "";
  private volatile boolean started;

  MasterGroup(
      RaftServer server,
      RaftServer.Division division,
      PeerTransport transport,
      CheckpointServer checkpoints,
      Consumer<ListMastersReply.Builder> ownState,
      long cluster) {
    this.ownState = ownState;
    this.checkpoints = checkpoints;
    this.server = server;
    this.division = division;
    this.transport = transport;
    this.cluster = cluster;
  }

  /** Sets the address at which others reach this master. */
  void announce(String hostAndPort) {
    address = hostAndPort;
  }

  /** Ratis answers from now on. */
  void onStarted() {
    started = true;
  }

  boolean leads() {
    return division.getInfo().isLeaderReady();
  }

  /**
   * The address of the leader. Empty if it is not known, or silent: it may hang, and clients would
   * wait for it in vain.
   */
  String leaderAddress() {
    boolean heard = started && transport.hearsLeader();
    RaftPeerId leader = heard ? division.getInfo().getLeaderId() : null;
    return leader == null ? "" : addressOf(leader.toString());
  }

  /** See {@link ReplicatedLog#oldLog}. A master that hears a leader is catching up. */
  String oldLog() {
    return started && !transport.hearsLeader() ? transport.guard().oldLog() : "";
  }

  /** The addresses of all masters; empty if this one is alone. */
  List<String> addresses() {
    Membership all = membership();
    if (all.masters().size() == 1) {
      return List.of();
    }
    return all.masters().stream()
        .map(master -> addressOf(master.name()))
        .filter(each -> !each.isEmpty())
        .toList();
  }

  Map<String, String> others() {
    Map<String, String> others = new TreeMap<>();
    membership().masters().forEach(master -> others.put(master.name(), addressOf(master.name())));
    others.remove(self());
    return others;
  }

  /** Whether this master is still the leader, for sure, without asking the others. */
  boolean hasLease(long nowNs) {
    RaftConfiguration configuration = division.getRaftConf();
    return hasLease(configuration.getCurrentPeers(), nowNs)
        && hasLease(configuration.getPreviousPeers(), nowNs);
  }

  private boolean hasLease(Collection<RaftPeer> voters, long nowNs) {
    return voters.size() <= 1
        || transport
            .lease()
            .isValid(
                voters.stream()
                    .map(voter -> voter.getId().toString())
                    .filter(name -> !name.equals(self()))
                    .toList(),
                nowNs);
  }

  // ---- requests

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    if (!started) {
      payload.release();
      responder.fail(ErrorCode.CLOSING, "this master is starting");
      return;
    }
    if (request.getBodyCase() == BodyCase.RAFT_MESSAGE) {
      transport.onRequest(request, payload, responder);
      return;
    }
    if (CheckpointServer.KINDS.contains(request.getBodyCase())) {
      checkpoints.onRequest(request, payload, responder);
      return;
    }
    payload.release();
    try {
      switch (request.getBodyCase()) {
        case LIST_MASTERS -> responder.reply(list());
        case REPORT_MASTER -> {
          health.put(request.getReportMaster().getMaster(), request.getReportMaster().getHealth());
          health.keySet().removeIf(Predicate.not(membership()::contains));
          if (health.containsKey(request.getReportMaster().getMaster())) {
            room.onReport(request.getReportMaster().getMaster(), System.nanoTime());
          }
          responder.reply(list());
        }
        case JOIN_MASTERS -> join(request.getJoinMasters(), responder);
        case REMOVE_MASTER -> {
          checkLeads();
          change(membership().minus(request.getRemoveMaster().getMaster(), self()), responder);
        }
        case TRANSFER_LEAD -> {
          checkLeads();
          transfer(request.getTransferLead(), responder);
        }
        default ->
            responder.fail(ErrorCode.BAD_REQUEST, "masters serve no " + request.getBodyCase());
      }
    } catch (Outcome e) {
      responder.reply(
          Replies.failure(e.code(), e.getMessage()).toBuilder().setLeader(leaderAddress()).build());
    }
  }

  /** The rules for these changes take this master for the leader. */
  private void checkLeads() throws Outcome {
    if (!leads()) {
      throw new Outcome(ErrorCode.NOT_LEADER, "this master does not lead");
    }
  }

  private void join(JoinMasters joins, Responder responder) throws Outcome {
    // One that is behind may know masters that have left.
    checkLeads();
    Membership now = membership();
    if (joins.getMaster().isEmpty() || joins.getAddress().isEmpty()) {
      throw new Outcome(ErrorCode.BAD_REQUEST, "a master joins with its name and address");
    }
    if (!now.contains(joins.getMaster())) {
      checkWanted(now, joins);
    }
    if (!joins.getFresh()) {
      change(now.with(joins.getMaster(), joins.getAddress(), self()), responder);
      return;
    }
    // It may have forgotten what it promised, so the former one leaves before it comes again.
    if (!now.contains(joins.getMaster())) {
      if (!division.getRaftConf().getPreviousPeers().isEmpty()) {
        // The former group counts until the change is in the log of enough masters.
        throw new Outcome(ErrorCode.BUSY, "a change of the masters is under way");
      }
      responder.ok();
      return;
    }
    if (!addressOf(joins.getMaster()).equals(joins.getAddress())) {
      throw new Outcome(
          ErrorCode.EXISTS,
          String.format(
              "this cluster has a master %s at %s: choose another --name, or remove that one first"
                  + " if it is gone for good",
              joins.getMaster(), addressOf(joins.getMaster())));
    }
    change(now.awaiting(joins.getMaster(), self()), responder);
  }

  /** Machines that join at the same time may all want the last place. */
  private static void checkWanted(Membership now, JoinMasters joins) throws Outcome {
    int others = now.masters().size();
    if (joins.getMastersMax() > 0 && others >= joins.getMastersMax()) {
      throw new Outcome(
          ErrorCode.NOT_PERMITTED, "this cluster has " + others + " masters, and wants no more");
    }
  }

  private void transfer(TransferLead order, Responder responder) throws Outcome {
    String wanted = order.getMaster();
    boolean hasMoved = !order.getFrom().isEmpty() && !order.getFrom().equals(self());
    if (wanted.equals(self()) || hasMoved) {
      // A repeated request reaches the new leader.
      responder.ok();
      return;
    }
    Map<String, Peer> candidates = new TreeMap<>();
    membership().masters().stream()
        .filter(master -> master.votes() && !master.name().equals(self()))
        .map(Master::name)
        .filter(name -> wanted.isEmpty() || name.equals(wanted))
        .forEach(name -> candidates.put(name, transport.peer(name)));
    if (candidates.isEmpty()) {
      throw new Outcome(
          ErrorCode.NOT_FOUND,
          wanted.isEmpty()
              ? Membership.ONLY_VOTER
              : "there is no other master " + wanted + " with a vote");
    }
    String unfit =
        (wanted.isEmpty() ? "each other master" : wanted)
            + " is still catching up, or does not answer; see: lockstep master list";
    // The client repeats a request after BUSY, so it waits for that master.
    NextLeader.find(
        candidates,
        division.getInfo().getLastAppliedIndex(),
        found ->
            found.ifPresentOrElse(
                next -> transferTo(next, responder), () -> responder.fail(ErrorCode.BUSY, unfit)));
  }

  private void transferTo(String next, Responder responder) {
    if (!transport.appendsTo(next)) {
      // Ratis 3.3 would fail the transfer, and then refuse all entries for as long as it leads.
      responder.fail(ErrorCode.BUSY, next + " does not get the log of this master");
      return;
    }
    transport.lease().onTransferBegun();
    answer(
        () ->
            server.transferLeadershipAsync(
                new TransferLeadershipRequest(
                    client,
                    server.getId(),
                    division.getMemberId().getGroupId(),
                    calls.incrementAndGet(),
                    RaftPeerId.valueOf(next),
                    TRANSFER_MS)),
        () -> {
          transport.lease().onTransferEnded();
          if (leads()) {
            transport.keepLead();
          }
        },
        responder);
  }

  private void change(Membership next, Responder responder) {
    List<RaftPeer> votes = new ArrayList<>();
    List<RaftPeer> copies = new ArrayList<>();
    int priority = priority(next);
    for (Master master : next.masters()) {
      RaftPeer.Builder peer =
          RaftPeer.newBuilder()
              .setId(master.name())
              .setAddress(addressToLog(master))
              .setPriority(priority)
              .setStartupRole(master.votes() ? RaftPeerRole.FOLLOWER : RaftPeerRole.LISTENER);
      (master.votes() ? votes : copies).add(peer.build());
    }
    answer(
        () ->
            server.setConfigurationAsync(
                new SetConfigurationRequest(
                    client,
                    server.getId(),
                    division.getMemberId().getGroupId(),
                    calls.incrementAndGet(),
                    votes,
                    copies)),
        () -> transport.onChangeEnded(division),
        responder);
  }

  private String addressToLog(Master master) {
    return master.name().equals(self()) ? address : master.address();
  }

  /**
   * The priority of all masters in the next group. Ratis compares groups by names and priorities,
   * and would drop a change of addresses alone. So each move raises the priority of all, which
   * favours none in an election.
   */
  private int priority(Membership next) {
    int priority =
        division.getRaftConf().getCurrentPeers().stream()
            .mapToInt(RaftPeer::getPriority)
            .max()
            .orElse(0);
    Membership now = membership();
    boolean moved =
        next.masters().stream()
            .anyMatch(master -> now.isElsewhere(master.name(), addressToLog(master)));
    return moved ? priority + 1 : priority;
  }

  /** A change of the group that Ratis begins. */
  private interface Change {
    CompletableFuture<RaftClientReply> begin() throws IOException;
  }

  private void answer(Change change, Runnable then, Responder responder) {
    CompletableFuture<RaftClientReply> future;
    try {
      future = change.begin();
    } catch (IOException e) {
      future = CompletableFuture.failedFuture(e);
    }
    future.whenComplete((reply, failure) -> {
      Throwable cause = failure != null ? failure : reply.getException();
      then.run();
      switch (cause) {
        case null -> responder.ok();
        case NotLeaderException _, LeaderNotReadyException _ ->
            responder.reply(
                Replies.failure(ErrorCode.NOT_LEADER, "this master does not lead").toBuilder()
                    .setLeader(leaderAddress())
                    .build());
        case ReconfigurationInProgressException _ ->
            responder.fail(ErrorCode.BUSY, "another change of the masters is under way");
        default -> responder.fail(ErrorCode.TIMED_OUT, String.valueOf(cause.getMessage()));
      }
    });
  }

  Reply list() {
    String leader = String.valueOf(division.getInfo().getLeaderId());
    ListMastersReply.Builder rows =
        ListMastersReply.newBuilder()
            .setCluster(cluster)
            .setSelf(self())
            .setOldLog(oldLog())
            .setLogEnd(division.getRaftLog().getNextIndex() - 1)
            .setApplied(division.getInfo().getLastAppliedIndex())
            .setLogStart(division.getRaftLog().getStartIndex());
    for (Master master : membership().masters()) {
      MasterRow.Builder row =
          rows.addMastersBuilder()
              .setMaster(master.name())
              .setAddress(addressOf(master.name()))
              .setVotes(master.votes())
              .setLeads(master.name().equals(leader));
      Optional.ofNullable(health.get(master.name())).ifPresent(row::setHealth);
    }
    rows.setLacksRoom(room.lacksRoom(rows.getMastersList(), System.nanoTime()));
    ownState.accept(rows);
    return Reply.newBuilder().setListMasters(rows).build();
  }

  // ---- what Ratis knows

  private String self() {
    return server.getId().toString();
  }

  private String addressOf(String master) {
    return master.equals(self()) ? address : transport.addressOf(master);
  }

  private Membership membership() {
    RaftConfiguration configuration = division.getRaftConf();
    List<Master> masters = new ArrayList<>();
    for (RaftPeerRole role : List.of(RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER)) {
      for (RaftPeer peer : configuration.getCurrentPeers(role)) {
        String at = peer.getAddress() == null ? "" : peer.getAddress();
        masters.add(new Master(peer.getId().toString(), at, role == RaftPeerRole.FOLLOWER));
      }
    }
    return new Membership(masters);
  }
}
