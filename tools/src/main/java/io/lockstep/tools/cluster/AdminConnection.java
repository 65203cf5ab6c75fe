package io.lockstep.tools.cluster;

import io.lockstep.core.AgentThread;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DescribeClient;
import io.lockstep.wire.message.NoteAction;
import io.lockstep.wire.message.OperatorMessage;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import java.security.SecureRandom;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/** Connects a command to a cluster's master and storage daemons. Confined to its caller. */
public final class AdminConnection implements AutoCloseable {
  private static final int INBOX_MAX = 10_000;
  private static final long NOTE_NS = TimeUnit.SECONDS.toNanos(8);

  /** The requests that an upgrade needs at any level. Some of them also need no leader. */
  private static final Set<BodyCase> AT_ANY_LEVEL =
      Set.of(
          BodyCase.CLUSTER_STATUS,
          BodyCase.RAISE_LEVEL,
          BodyCase.LIST_MASTERS,
          BodyCase.JOIN_MASTERS,
          BodyCase.REMOVE_MASTER,
          BodyCase.TRANSFER_LEAD);

  private final PeerDirectory peers;
  private final AutoCloseable transport;
  private final AgentThread agent;
  private final MasterClient master;
  private String operator = OperatorName.OF_PROCESS;

  /** A level never falls, so one good answer is enough. */
  private volatile boolean checksLevel;

  /**
   * A connection that does not {@linkplain #checkLevel check the level}.
   *
   * @param peers finds masters and storage daemons
   * @param transport closed at the end
   */
  public AdminConnection(PeerDirectory peers, AutoCloseable transport, List<String> masters) {
    this(peers, transport, masters, /* checksLevel= */ false);
  }

  AdminConnection(
      PeerDirectory peers, AutoCloseable transport, List<String> masters, boolean checksLevel) {
    this.checksLevel = checksLevel;
    this.peers = peers;
    this.transport = transport;
    this.agent =
        new AgentThread("command", SystemClock.INSTANCE, INBOX_MAX, AdminConnection::onFailure)
            .start();
    this.master = new MasterClient(masters, peers, agent, Times.DEFAULT, new Random());
  }

  /** Nothing is connected before the first question. */
  public static AdminConnection open(ClusterAddress address) throws UserError {
    return open(address.masters(), SecretFile.read(address.secretFile()));
  }

  /** The same with credentials that are in no file. */
  public static AdminConnection open(List<String> masters, Credentials credentials) {
    return open(masters, role(credentials), credentials);
  }

  /** For a machine that joins: it may only ask for a certificate. */
  public static AdminConnection ofGuest(List<String> masters, Credentials.Guest guest) {
    return open(masters, Role.GUEST, guest);
  }

  private static AdminConnection open(List<String> masters, Role role, Credentials credentials) {
    AtomicReference<AdminConnection> made = new AtomicReference<>();
    NettyPeers peers =
        new NettyPeers(
            new ClientOptions(
                Identity.of(role),
                credentials,
                () -> made.get() == null ? 0 : made.get().master().session(),
                (_, push) -> made.get().master().onPush(push),
                AdminConnection::onFailure));
    AdminConnection connection = new AdminConnection(peers, peers, masters, role == Role.ADMIN);
    made.set(connection);
    return connection;
  }

  /** A certificate for mounts or masters only allows fewer commands, but enough to start those. */
  private static Role role(Credentials credentials) {
    return Stream.of(Role.ADMIN, Role.MASTER, Role.CLIENT, Role.PROVISIONER)
        .filter(credentials.holder()::may)
        .findFirst()
        .orElse(Role.ADMIN);
  }

  /** Reports a bug of Lockstep in one line with its place in the code, and stops the process. */
  private static void onFailure(String agent, Throwable failure) {
    StackTraceElement[] trace = failure.getStackTrace();
    String place = trace.length == 0 ? "" : " at " + trace[0];
    System.err.println("lockstep: stopping: " + agent + " failed: " + failure + place);
    Runtime.getRuntime().halt(1);
  }

  /** The client of the leading master. It has no session until the caller opens one. */
  public MasterClient master() {
    return master;
  }

  /** A random number that identifies a request, so that the master recognizes a repeated one. */
  public static long newRequestId() {
    long id = new SecureRandom().nextLong();
    return id == 0 ? 1 : id;
  }

  /** Asks the leader. The timeout includes {@link #checkLevel}, which most requests need first. */
  public Reply ask(Request request, long timeoutNs) throws Outcome {
    if (!checksLevel || AT_ANY_LEVEL.contains(request.getBodyCase())) {
      return send(request, timeoutNs);
    }
    long startNs = System.nanoTime();
    checkLevel(timeoutNs);
    return send(request, rest(timeoutNs, startNs));
  }

  /**
   * Fails if the cluster is below the oldest served level: an older leader would execute requests,
   * and ignore the fields that it does not know. Only an admin may ask for the status, so this does
   * nothing in other roles.
   */
  public void checkLevel(long timeoutNs) throws Outcome {
    if (!checksLevel) {
      return;
    }
    long startNs = System.nanoTime();
    // The status has all replica sets. This answer is short, but leaders before 0.5 refuse it.
    Request brief =
        Request.newBuilder().setDescribeClient(DescribeClient.getDefaultInstance()).build();
    Reply said = master.askAny(brief, timeoutNs);
    if (Replies.code(said) == ErrorCode.TIMED_OUT) {
      throw new Outcome(ErrorCode.TIMED_OUT, said.getMessage());
    }
    if (said.getDescribeClient().getLevel() < FeatureLevel.OLDEST_SERVED) {
      status(rest(timeoutNs, startNs));
    }
    checksLevel = false;
  }

  /** A leader that has answered at the last moment still gets time for the next request. */
  private static long rest(long timeoutNs, long startNs) {
    return Math.max(timeoutNs / 10, timeoutNs - (System.nanoTime() - startNs));
  }

  private Reply send(Request request, long timeoutNs) throws Outcome {
    long deadlineNs = System.nanoTime() + timeoutNs;
    OperatorMessage.Builder sender =
        OperatorMessage.newBuilder()
            .setName(operator)
            .setRequestId(ThreadLocalRandom.current().nextLong());
    return LongReplies.fetch(
        request.toBuilder().setOperator(sender).build(),
        each -> {
          if (each.getPart().getId() != 0 && System.nanoTime() - deadlineNs >= 0) {
            throw new Outcome(
                ErrorCode.TIMED_OUT, "the master has not sent its whole answer in time");
          }
          return master.ask(each, timeoutNs);
        });
  }

  public ClusterStatusReply status(long timeoutNs) throws Outcome {
    Request request =
        Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();
    ClusterStatusReply status = ask(request, timeoutNs).getClusterStatus();
    FeatureLevel.checkServed(status.getLevel());
    checksLevel = false;
    return status;
  }

  /** Adds to the name under which the history records later changes. */
  public void actFrom(String origin) {
    operator = OperatorName.OF_PROCESS + " " + origin;
  }

  /**
   * Adds something to the history that this command has done without the masters. Requests to the
   * masters are recorded anyway. If the cluster cannot record it, the command still succeeds.
   */
  public void note(String kind, String about, String text) {
    NoteAction.Builder action = NoteAction.newBuilder().setKind(kind).setAbout(about).setText(text);
    try {
      ask(Request.newBuilder().setNoteAction(action).build(), NOTE_NS);
    } catch (Outcome e) {
      // The advice on upgrading would read as if the command had failed.
      String why =
          e.getMessage().endsWith(FeatureLevel.TWO_WAYS)
              ? "the cluster awaits its upgrade"
              : e.getMessage();
      System.err.println(
          Shell.oneLine(
              "lockstep: the event history may lack the entry \"%s\": %s".formatted(text, why)));
    }
  }

  public Peer peer(String address) {
    return peers.peer(address);
  }

  @Override
  public void close() {
    master.close();
    agent.close();
    try {
      transport.close();
    } catch (Exception e) {
      throw new IllegalStateException("the transport does not close", e);
    }
  }
}
