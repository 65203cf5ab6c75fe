package io.lockstep.simulation.world;

import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.SessionConnectionTable;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Connects hosts. As with TCP, each connection is an ordered stream of frames in both directions.
 * It may be slow, stall, or break and lose the frames in it. Confined to the thread of the
 * simulation.
 */
public final class SimNetwork {
  private static final long BASE_NS = 20_000;
  private static final double STALL_CHANCE = 0.002;

  /** The identity with which a process connects. Immutable. */
  public record Who(
      SimHost host,
      Role role,
      LongSupplier session,
      UUID daemon,
      long incarnation,
      BiConsumer<String, Push> onPush) {}

  /** For how long each direction of a connection delivers nothing new. Immutable. */
  public record Stall(long requestsNs, long answersNs) {
    public static final Stall NONE = new Stall(0, 0);
  }

  /** Decides at each request whether its connection stalls. */
  public interface Stalls {
    Stalls NONE = (_, _, _) -> Stall.NONE;

    Stall onSend(SimHost from, SimHost to, Request.BodyCase kind);
  }

  /** A handler that listens at an address. */
  record Server(SimHost host, Role role, RequestHandler handler, SessionConnectionTable lines) {}

  private final VirtualTime time;
  private final Random random;
  private final Supplier<SessionConnectionTable> lines;
  private final Map<String, Server> servers = new LinkedHashMap<>();
  private final Set<SimConnection> connections = new LinkedHashSet<>();
  private final Set<String> cuts = new HashSet<>();
  private final Map<String, Integer> narrowed = new HashMap<>();
  private final Set<Request.BodyCase> swallowed = EnumSet.noneOf(Request.BodyCase.class);
  private final Map<String, Long> counts = new LinkedHashMap<>();
  private Weather weather = Weather.FINE;
  private Stalls stalls = Stalls.NONE;
  private boolean swallowsPushes;
  private long latencyNs = BASE_NS;

  /**
   * @param lines makes the table that keeps the connections of a session in order, for each server
   */
  public SimNetwork(VirtualTime time, Random random, Supplier<SessionConnectionTable> lines) {
    this.lines = lines;
    this.time = time;
    this.random = random;
  }

  public void weather(Weather now) {
    weather = now;
  }

  /** From now on, each message takes at least this long. */
  public void latencyNs(long oneWayNs) {
    latencyNs = oneWayNs;
  }

  Weather weather() {
    return weather;
  }

  public void stalls(Stalls now) {
    stalls = now;
  }

  Stalls stalls() {
    return stalls;
  }

  Random random() {
    return random;
  }

  VirtualTime time() {
    return time;
  }

  /** How often this happened: sent, lost, duplicated, broken, timeouts. */
  public long count(String what) {
    return counts.getOrDefault(what, 0L);
  }

  void onEvent(String what) {
    counts.merge(what, 1L, Long::sum);
  }

  /** From now on {@code handler} serves {@code address}, until its host crashes. */
  public void listen(SimHost host, String address, RequestHandler handler) {
    listen(host, Role.STORAGE, address, handler);
  }

  /** The same for any role. */
  public void listen(SimHost host, Role role, String address, RequestHandler handler) {
    servers.put(address, new Server(host, role, handler, lines.get()));
    host.onCrash(() -> onCrash(host, address));
  }

  private void onCrash(SimHost host, String address) {
    servers.remove(address);
    for (SimConnection connection : List.copyOf(connections)) {
      if (connection.serverHost() == host) {
        connection.onServerCrashed();
      }
    }
  }

  /** The server at this address, or null if nobody listens. */
  Server server(String address) {
    return servers.get(address);
  }

  /** The connections of one run of a process. */
  public PeerDirectory peers(Who who) {
    SimPeers peers = new SimPeers(this, who);
    who.host()
        .onCrash(() ->
            List.copyOf(connections).stream()
                .filter(c -> c.peers() == peers)
                .forEach(SimConnection::onClientCrashed));
    return peers;
  }

  void add(SimConnection connection) {
    connections.add(connection);
  }

  void remove(SimConnection connection) {
    connections.remove(connection);
  }

  /**
   * Sends a message outside of any connection. It arrives once or never, and others may overtake
   * it.
   */
  public void send(SimHost from, SimHost to, Runnable arrival) {
    if (!isCut(from, to) && random.nextDouble() >= weather.loss()) {
      to.after(delayNs(), "message", arrival);
    }
  }

  // ---- faults

  /** Holds all messages from one host to the other. They arrive after {@link #mend}. */
  public void cut(String from, String to) {
    cuts.add(from + ">" + to);
  }

  public void mend(String from, String to) {
    cuts.remove(from + ">" + to);
    connections.forEach(connection -> connection.onMended());
  }

  /**
   * From one host to the other, larger messages are lost. Each blocks its connection, until TCP
   * gives that up. With 0 bytes, nothing passes.
   */
  public void narrow(SimHost from, SimHost to, int bytesMax) {
    narrowed.put(from.name() + ">" + to.name(), bytesMax);
  }

  /** Whether a message of this size fits through the link. */
  public boolean fits(SimHost from, SimHost to, int bytes) {
    return narrowed.isEmpty()
        || bytes <= narrowed.getOrDefault(from.name() + ">" + to.name(), bytes);
  }

  public void mendAll() {
    narrowed.clear();
    cuts.clear();
    swallowed.clear();
    swallowsPushes = false;
    connections.forEach(connection -> connection.onMended());
  }

  boolean isCut(SimHost from, SimHost to) {
    return (!cuts.isEmpty() && cuts.contains(from.name() + ">" + to.name())) || !fits(from, to, 1);
  }

  /** No request of this kind is served, as if the thread for it hung. Other requests pass. */
  public void swallow(Request.BodyCase kind) {
    swallowed.add(kind);
  }

  public void deliver(Request.BodyCase kind) {
    swallowed.remove(kind);
  }

  /** The same for what servers push to mounts, such as recalls. */
  public void swallowPushes(boolean on) {
    swallowsPushes = on;
  }

  boolean swallowsPushes() {
    return swallowsPushes;
  }

  boolean swallows(Request.BodyCase kind) {
    return swallowed.contains(kind);
  }

  /** The host is about to lose power, so the requests that it has under way never arrive. */
  public void loseRequestsOf(SimHost host) {
    connections.stream()
        .filter(each -> each.clientHost() == host)
        .forEach(SimConnection::loseRequests);
  }

  /** Breaks the connections between two hosts. */
  public void reset(String a, String b) {
    List<SimConnection> broken = new ArrayList<>();
    for (SimConnection each : connections) {
      String client = each.clientHost().name();
      String server = each.serverHost() == null ? "" : each.serverHost().name();
      if ((client.equals(a) && server.equals(b)) || (client.equals(b) && server.equals(a))) {
        broken.add(each);
      }
    }
    broken.forEach(each -> each.breakIt("reset"));
  }

  long delayNs() {
    long delayNs = latencyNs + (long) (random.nextDouble() * weather.delayMaxNs());
    boolean stalls = weather.stallNs() > 0 && random.nextDouble() < STALL_CHANCE;
    return stalls ? delayNs + (long) (random.nextDouble() * weather.stallNs()) : delayNs;
  }
}
