package io.lockstep.metadata.raft;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.ErrorCode;
import io.lockstep.wire.LinkPadding;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.RaftMessage;
import io.lockstep.wire.message.RaftMessage.Kind;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.LeaderElectionManagementRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries Ratis' messages between the masters, over the port that every process of Lockstep has.
 *
 * <p>The transports that come with Ratis listen on a port of their own, where anybody may append to
 * the log or delete it. Here each master proves that it is one.
 *
 * <p>Ratis calls this class on its own threads, which wait for the answer. Requests of other
 * masters run on a bounded pool, since they wait for the disk. All fields guard themselves.
 */
final class PeerTransport implements ServerFactory, RaftServerRpc, RequestHandler {
  private static final Logger LOG = LoggerFactory.getLogger(PeerTransport.class);
  private static final String KEY = "lockstep.transport";
  private static final int THREADS_MAX = 16;

  /** Names this transport to Ratis, which creates an object of this class by its name. */
  static final class Type implements RpcType {
    @Override
    public String name() {
      return Type.class.getName();
    }

    @Override
    public PeerTransport newFactory(Parameters parameters) {
      return parameters.getNonNull(KEY, PeerTransport.class);
    }
  }

  private final String self;
  private final PeerDirectory peers;
  private final Clock clock;
  private final long electionNs;
  private final LeaderLease lease;
  private final Votes votes;
  private final ElectionBackoff backoff = new ElectionBackoff();
  private final LinkPadding<String> links = LinkPadding.forMasters();
  private final MasterAddresses addresses;
  private final DurableVote durable;
  private final Map<RaftPeerId, PeerAppender> appenders = new ConcurrentHashMap<>();
  private final ThreadPoolExecutor incoming;
  private volatile String ownAddress = "";
  private final AtomicLong orders = new AtomicLong();
  private final AppendGate gate = new AppendGate();
  private final AtomicBoolean electionsPaused = new AtomicBoolean();
  private volatile RaftServer server;
  private volatile LogGuard guard;

  /**
   * @param electionNs the minimal election time-out of all masters
   * @param seeds addresses at which to look for masters that do not answer
   */
  PeerTransport(
      String self,
      PeerDirectory peers,
      Clock clock,
      long electionNs,
      List<String> seeds,
      DurableVote durable) {
    this.self = self;
    this.peers = peers;
    this.clock = clock;
    this.electionNs = electionNs;
    this.lease = new LeaderLease(electionNs);
    this.votes = new Votes(electionNs);
    this.addresses = new MasterAddresses(self, peers, seeds, clock.nowNs());
    this.durable = durable;
    this.incoming =
        new ThreadPoolExecutor(
            0,
            THREADS_MAX,
            10,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            task -> DaemonThreads.unstarted("master-peers", task));
  }

  /** Gives this object to the server that is built with these parameters. */
  Parameters parameters() {
    Parameters parameters = new Parameters();
    parameters.put(KEY, this, PeerTransport.class);
    return parameters;
  }

  /** Called before the start. */
  void setGuard(LogGuard next) {
    guard = next;
  }

  /** Sets the address that other masters are told with each message. */
  void announce(String hostAndPort) {
    ownAddress = hostAndPort;
  }

  /** The last known address of another master, or an empty text. */
  String addressOf(String master) {
    return addresses.of(master);
  }

  LogGuard guard() {
    return guard;
  }

  ElectionBackoff backoff() {
    return backoff;
  }

  LeaderLease lease() {
    return lease;
  }

  Peer peer(String master) {
    return peers.peer(addressOf(master));
  }

  /** This master may have voted, or answered a leader, just before it was started again. */
  void onRestart() {
    votes.onRestart(clock.nowNs());
  }

  /** Whether a leader has sent an append within the minimal election time-out. */
  boolean hearsLeader() {
    return votes.isBound(clock.nowNs());
  }

  boolean areElectionsPaused() {
    return electionsPaused.get();
  }

  long leaderSilenceNs() {
    return votes.silenceNs(clock.nowNs());
  }

  // ---- for Ratis

  @Override
  public RpcType getRpcType() {
    return new Type();
  }

  @Override
  public RaftServerRpc newRaftServerRpc(RaftServer owner) {
    server = owner;
    return this;
  }

  @Override
  public LogAppender newLogAppender(
      RaftServer.Division division, LeaderState state, FollowerInfo follower) {
    // This master was elected just now, or a master joins.
    lease.begin(clock.nowNs());
    PeerAppender appender = new PeerAppender(division, state, follower);
    appender.maybeEndJoin();
    PeerAppender former = appenders.put(follower.getId(), appender);
    if (former != null) {
      former.supersede();
    }
    return appender;
  }

  /**
   * A change of the group has ended, or failed. Ratis fails if a join ends while it checks the
   * progress of that join, so this takes its lock.
   */
  void onChangeEnded(RaftServer.Division division) {
    RatisInternals.locked(
        division,
        () -> {
          appenders.values().removeIf(appender -> !appender.isRunning());
          appenders.values().forEach(PeerAppender::maybeEndJoin);
          return null;
        });
  }

  /** Whether this master sends its log to that one. */
  boolean appendsTo(String master) {
    PeerAppender appender = appenders.get(RaftPeerId.valueOf(master));
    return appender != null && appender.isRunning();
  }

  /** Null: this process has one port, which is not Ratis' business. */
  @Override
  public InetSocketAddress getInetSocketAddress() {
    return null;
  }

  @Override
  public void start() {
    // The port of the process listens already.
  }

  @Override
  public void close() {
    incoming.shutdownNow();
  }

  @Override
  public void addRaftPeers(Collection<RaftPeer> masters) {
    for (RaftPeer master : masters) {
      addresses.onLogged(
          master.getId().toString(), Objects.requireNonNullElse(master.getAddress(), ""));
    }
  }

  @Override
  public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {
    // The next call makes a new connection by itself.
  }

  @Override
  public void notifyNotLeader(RaftGroupId group) {
    lease.end();
  }

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    try {
      return askForVote(request);
    } catch (Error e) {
      // Ratis would count it as a missing vote, in each election.
      DaemonThreads.reportUncaught(e);
      throw e;
    }
  }

  private RequestVoteReplyProto askForVote(RequestVoteRequestProto request) throws IOException {
    guard.checkCandidate();
    gate.checkCandidate();
    if (!request.getPreVote()) {
      long beganNs = clock.nowNs();
      durable.onVote(request.getCandidateTerm());
      backoff.onDelay(clock.nowNs() - beganNs);
    }
    return RequestVoteReplyProto.parseFrom(
        ask(request.getServerRequest(), Kind.REQUEST_VOTE, request.toByteArray()).message());
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    long sentNs = clock.nowNs();
    RaftRpcRequestProto to = request.getServerRequest();
    RaftFrame answer = ask(to, Kind.APPEND_ENTRIES, request.toByteArray());
    if (answer.head().getBound()) {
      lease.onAnswer(to.getReplyId().toStringUtf8(), sentNs);
    }
    return AppendEntriesReplyProto.parseFrom(answer.message());
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    return InstallSnapshotReplyProto.parseFrom(
        ask(request.getServerRequest(), Kind.INSTALL_SNAPSHOT, request.toByteArray()).message());
  }

  /** Asks another master to take over. Until it has, or {@link #keepLead}, there is no lease. */
  @Override
  public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
      throws IOException {
    for (String other : addresses.masters()) {
      try {
        ask(other, Kind.RELEASE, new byte[0]);
      } catch (InterruptedIOException e) {
        throw e;
      } catch (IOException e) {
        LOG.debug("master {} is not released: {}", other, e.getMessage());
      }
    }
    return StartLeaderElectionReplyProto.parseFrom(
        ask(request.getServerRequest(), Kind.START_ELECTION, request.toByteArray()).message());
  }

  /** The other master did not take over: this one relies on its lease again. */
  void keepLead() {
    lease.begin(clock.nowNs());
  }

  private RaftFrame ask(RaftRpcRequestProto to, Kind kind, byte[] message) throws IOException {
    try {
      return ask(to.getReplyId().toStringUtf8(), kind, message);
    } catch (IOException e) {
      addresses.maybeSearch(clock.nowNs());
      throw e;
    }
  }

  /**
   * Sends one message and waits for the answer, for the minimal election time-out and its backoff.
   * The call stays open longer, to learn how late the answer is.
   */
  private RaftFrame ask(String master, Kind kind, byte[] message) throws IOException {
    String address = addresses.of(master);
    if (address.isEmpty()) {
      throw new IOException("its address is not known");
    }
    // In this order, each append that a later lease counts on has a higher number.
    long order = orders.incrementAndGet();
    if ((kind == Kind.RELEASE || kind == Kind.START_ELECTION) && !lease.tryEndForTransfer()) {
      throw new IOException("this master no longer passes on its lead");
    }
    RaftMessage head =
        RaftMessage.newBuilder()
            .setKind(kind)
            .setMaster(self)
            .setTo(master)
            .setAddress(ownAddress)
            .setOrder(order)
            .setPosition(guard.position())
            .build();
    RaftFrame frame = new RaftFrame(head, message);
    CompletableFuture<RaftFrame> answer = new CompletableFuture<>();
    long sentNs = clock.nowNs();
    ByteString padding =
        kind == Kind.APPEND_ENTRIES ? links.next(master, sentNs) : ByteString.EMPTY;
    peers
        .peer(address)
        .call(
            Request.newBuilder().setRaftMessage(frame.sentHead()).setPadding(padding).build(),
            frame.sentPayload(),
            ElectionBackoff.TIMEOUT_MAX_NS,
            (reply, payload) -> {
              if (Replies.isOk(reply)) {
                backoff.onDelay(clock.nowNs() - sentNs);
                links.onAnswered(master, padding, clock.nowNs());
                answer.complete(RaftFrame.of(reply.getRaftMessage(), payload));
              } else {
                answer.completeExceptionally(new IOException(reply.getMessage()));
              }
              payload.release();
            });
    try {
      return answer.get(electionNs + backoff.extraNs(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while master " + master + " was asked");
    } catch (ExecutionException e) {
      throw new IOException(address + ": " + e.getCause().getMessage(), e);
    } catch (TimeoutException e) {
      throw new IOException(address + " does not answer", e);
    }
  }

  // ---- for other masters

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    RaftFrame frame = RaftFrame.of(request.getRaftMessage(), payload);
    payload.release();
    RaftMessage head = frame.head();
    addresses.onHeard(head.getMaster(), head.getAddress());
    if (!head.getTo().isEmpty() && !head.getTo().equals(self)) {
      // Ratis would answer, and the sender would count this master twice.
      responder.fail(ErrorCode.NOT_FOUND, "master " + self + " listens here, not " + head.getTo());
      return;
    }
    try {
      incoming.execute(() -> serve(frame, request.getPadding(), responder));
    } catch (RejectedExecutionException _) {
      responder.fail(ErrorCode.BUSY, "too many requests of other masters");
    }
  }

  private void serve(RaftFrame frame, ByteString padding, Responder responder) {
    try {
      RaftFrame answer = answer(frame);
      responder.reply(
          Reply.newBuilder().setRaftMessage(answer.sentHead()).setPadding(padding).build(),
          answer.sentPayload());
    } catch (IOException | RuntimeException e) {
      responder.fail(ErrorCode.CLOSING, String.valueOf(e.getMessage()));
    }
  }

  private RaftFrame answer(RaftFrame asked) throws IOException {
    RaftServer ratis = server;
    if (ratis == null) {
      throw new IOException("this master is starting");
    }
    guard.check(asked.head());
    Kind kind = asked.head().getKind();
    switch (kind) {
      case REQUEST_VOTE -> {
        return vote(ratis, asked);
      }
      case APPEND_ENTRIES -> {
        return append(ratis, asked);
      }
      case INSTALL_SNAPSHOT -> {
        return install(ratis, asked);
      }
      case RELEASE -> {
        votes.release(asked.head().getMaster(), asked.head().getOrder());
        return RaftFrame.of(kind, new byte[0]);
      }
      case START_ELECTION -> {
        return takeOver(ratis, asked);
      }
      default -> throw new IOException("unknown kind of message: " + asked.head().getKindValue());
    }
  }

  /**
   * Ratis obeys this request however late it comes. But after a newer append, the leader may rely
   * on this master again (P6). If it still wants to pass on its lead, it repeats the request.
   */
  private RaftFrame takeOver(RaftServer ratis, RaftFrame asked) throws IOException {
    StartLeaderElectionRequestProto request =
        StartLeaderElectionRequestProto.parseFrom(asked.message());
    votes.release(asked.head().getMaster(), asked.head().getOrder());
    if (!votes.beginVote(clock.nowNs())) {
      throw new IOException("this master has heard its leader since that request");
    }
    try {
      return RaftFrame.of(Kind.START_ELECTION, ratis.startLeaderElection(request).toByteArray());
    } finally {
      votes.endVote();
    }
  }

  private RaftFrame vote(RaftServer ratis, RaftFrame asked) throws IOException {
    RequestVoteRequestProto request = RequestVoteRequestProto.parseFrom(asked.message());
    maybeEndInitializing(ratis, request.getServerRequest());
    if (request.getPreVote()) {
      if (backoff.awaitsLeader(clock.nowNs())) {
        throw new IOException("this master still waits for its slow leader");
      }
      return RaftFrame.of(Kind.REQUEST_VOTE, ratis.requestVote(request).toByteArray());
    }
    if (!votes.beginVote(clock.nowNs())) {
      throw new IOException("this master has just heard a leader");
    }
    try {
      RequestVoteReplyProto reply = ratis.requestVote(request);
      if (reply.getServerReply().getSuccess()) {
        durable.onVote(request.getCandidateTerm());
      }
      return RaftFrame.of(Kind.REQUEST_VOTE, reply.toByteArray());
    } finally {
      votes.endVote();
    }
  }

  /**
   * Lets a new master vote for the only voter that it knows of. If that one asks for votes, it has
   * stopped leading while the group grew to three, and cannot lead again without this vote. But
   * Ratis refuses all votes until a leader has ended the state "initializing". So Ratis gets here
   * the empty append that the leader could not send. It changes neither term nor log.
   */
  private static void maybeEndInitializing(RaftServer ratis, RaftRpcRequestProto from)
      throws IOException {
    RaftServer.Division division =
        ratis.getDivision(RaftGroupId.valueOf(from.getRaftGroupId().getId()));
    RaftConfiguration group = division.getRaftConf();
    Collection<RaftPeer> voters =
        group.getPreviousPeers().isEmpty() ? group.getCurrentPeers() : group.getPreviousPeers();
    if (division.getInfo().getLifeCycleState() == LifeCycle.State.STARTING
        && voters.size() == 1
        && voters.iterator().next().getId().toByteString().equals(from.getRequestorId())) {
      ratis.appendEntries(
          AppendEntriesRequestProto.newBuilder()
              .setServerRequest(from)
              .setLeaderTerm(division.getInfo().getCurrentTerm())
              .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
              .build());
    }
  }

  private RaftFrame install(RaftServer ratis, RaftFrame asked) throws IOException {
    InstallSnapshotRequestProto request = InstallSnapshotRequestProto.parseFrom(asked.message());
    return RaftFrame.of(
        Kind.INSTALL_SNAPSHOT,
        gate.install(ratis, withoutKnownGroup(ratis, request)).toByteArray());
  }

  /**
   * With each request to install, Ratis 3.3 forgets the leader's list of masters and then learns it
   * again. An election that begins in between may find this master in no group, and stops it. So a
   * list that this master has executed already is left out.
   */
  private static InstallSnapshotRequestProto withoutKnownGroup(
      RaftServer ratis, InstallSnapshotRequestProto request) throws IOException {
    RaftServer.Division own =
        ratis.getDivision(RaftGroupId.valueOf(request.getServerRequest().getRaftGroupId().getId()));
    long index = request.getLastRaftConfigurationLogEntryProto().getIndex();
    boolean known =
        index == own.getRaftConf().getLogEntryIndex()
            && index <= own.getInfo().getLastAppliedIndex();
    return known ? request.toBuilder().clearLastRaftConfigurationLogEntryProto().build() : request;
  }

  private RaftFrame append(RaftServer ratis, RaftFrame asked) throws IOException {
    AppendEntriesRequestProto request = AppendEntriesRequestProto.parseFrom(asked.message());
    guard.checkEntries(asked.head(), request);
    votes.onTerm(request.getLeaderTerm());
    long begun =
        votes.beginAppend(asked.head().getMaster(), asked.head().getOrder(), clock.nowNs());
    backoff.onAppend(request.getLeaderTerm(), clock.nowNs());
    AppendEntriesReplyProto reply = gate.append(ratis, request);
    durable.onLeader(request.getLeaderTerm());
    pauseElectionsWithoutAVote(ratis, request.getServerRequest());
    boolean bound = reply.getResult() != AppendResult.NOT_LEADER && votes.binds(begun);
    RaftMessage head =
        RaftMessage.newBuilder().setKind(Kind.APPEND_ENTRIES).setBound(bound).build();
    return new RaftFrame(head, reply.toByteArray());
  }

  /**
   * Keeps a master that has lost its vote out of elections, until it has a vote again. Ratis would
   * start one when the leader is silent, find no vote, take this master for removed, and stop.
   */
  private void pauseElectionsWithoutAVote(RaftServer ratis, RaftRpcRequestProto from)
      throws IOException {
    RaftGroupId group = RaftGroupId.valueOf(from.getRaftGroupId().getId());
    RaftServer.Division division = ratis.getDivision(group);
    RaftPeerId id = ratis.getId();
    boolean pause =
        division.getInfo().getLifeCycleState() == LifeCycle.State.RUNNING
            && division.getRaftConf().getCurrentPeers(RaftPeerRole.LISTENER).stream()
                .anyMatch(master -> master.getId().equals(id));
    if (electionsPaused.getAndSet(pause) != pause) {
      ClientId client = ClientId.randomId();
      ratis.leaderElectionManagement(
          pause
              ? LeaderElectionManagementRequest.newPause(client, id, group, 0)
              : LeaderElectionManagementRequest.newResume(client, id, group, 0));
    }
  }
}
