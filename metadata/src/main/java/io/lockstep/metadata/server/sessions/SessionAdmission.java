package io.lockstep.metadata.server.sessions;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Decides before the log whether a client gets another session, and lets the admitted requests into
 * the log a few at a time, because each one reads all sessions there.
 *
 * <p>A new mount must leave a reserve of its share for mounts that have lost their sessions. A
 * mount whose session or courtesy state is still in the log always gets the next one.
 *
 * <p>The sessions are counted from the log's state, so a new leader needs no report. A closed
 * session still counts until the next count. Confined to the master agent.
 */
public final class SessionAdmission {
  /** Twice the longest path. */
  static final int REQUEST_BYTES_MAX = 8 << 10;

  static final int LOGGING_MAX = 16;

  /** A session takes a further place for each so many bytes of its names. */
  private static final int PLACE_BYTES = 512;

  private static final long UNKNOWN_VOLUME = -1;
  private static final long COUNT_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** An admitted request. {@code log} calls its argument when the log has answered. */
  private record Open(Party party, long places, Consumer<Reply> refuse, Consumer<Runnable> log) {}

  private final MasterContext context;
  private final PartyShares places;
  private final long reserve;

  /** Those that the log has not answered yet. */
  private final List<Open> admitted = new ArrayList<>();

  /** Those of them that wait for the log, by party, and the order in which parties take turns. */
  private final Map<Party, Queue<Open>> waiting = new HashMap<>();

  private final Queue<Party> turns = new ArrayDeque<>();
  private int logging;

  // As of the last count.
  private final Map<String, Long> volumes = new HashMap<>();
  private List<SessionRecord> sessions = List.of();
  private List<SessionRecord> courtesyStates = new ArrayList<>();
  private long countedNs;

  public SessionAdmission(MasterContext context, long capacity) {
    this.context = context;
    this.places = new PartyShares(capacity);
    this.reserve = capacity / 16;
    this.countedNs = context.nowNs() - COUNT_NS;
  }

  static long places(String host, String mountPoint, String version) {
    return 1L + (host.length() + mountPoint.length() + version.length()) / PLACE_BYTES;
  }

  static long places(SessionRecord session) {
    return places(session.getHost(), session.getMountPoint(), session.getVersion());
  }

  static Party party(SessionRecord session) {
    return new Party(session.getClient(), session.getVolume(), 0);
  }

  /**
   * Refuses the request, or runs {@code log} when it is its turn.
   *
   * @param open with the client and the grants of its sender
   * @param log must call its argument, on any thread, when the log has answered
   */
  public void admit(OpenSession open, Consumer<Reply> refuse, Consumer<Runnable> log) {
    if (open.getSerializedSize() > REQUEST_BYTES_MAX) {
      refuse.accept(
          Replies.failure(
              ErrorCode.NAME_TOO_LONG,
              "the names of host, volume and mount point have %d bytes; expected up to %d"
                  .formatted(open.getSerializedSize(), REQUEST_BYTES_MAX)));
      return;
    }
    maybeCount();
    Party party = new Party(open.getClient(), volume(open), 0);
    long wanted = places(open.getHost(), open.getMountPoint(), open.getVersion());
    boolean returns = open.getFormerSession() != 0 || open.getPredecessors() != 0;
    boolean fits = places.room(party) >= wanted + (returns ? 0 : reserve(party));
    if (!fits && !hasPlace(open, party)) {
      refuse.accept(
          Replies.failure(
              ErrorCode.RESOURCE_BUSY,
              "this client has as many mounts as the master's heap allows it:"
                  + " unmount some, or give the masters a larger heap"));
      return;
    }
    Open next = new Open(party, wanted, refuse, log);
    places.take(party, wanted);
    admitted.add(next);
    if (waiting.putIfAbsent(party, new ArrayDeque<>()) == null) {
      turns.add(party);
    }
    waiting.get(party).add(next);
    maybeLog();
  }

  /** This master no longer leads. The log answers the requests that it has. */
  public void close() {
    Reply ended = Replies.failure(ErrorCode.NOT_LEADER, "this master does not lead any more");
    waiting.values().forEach(opens -> opens.forEach(open -> open.refuse.accept(ended)));
    waiting.clear();
    turns.clear();
  }

  /** A party with few sessions needs only a small reserve, and may have little room. */
  private long reserve(Party party) {
    return Math.min(reserve, places.held(party) / 8);
  }

  /** A request that the log will refuse must not count against the mounts of its volume. */
  private long volume(OpenSession open) {
    long volume = volumes.getOrDefault(open.getVolume(), UNKNOWN_VOLUME);
    String id = Long.toUnsignedString(volume);
    boolean granted =
        open.getClient().isEmpty()
            || open.getGrantsList().stream()
                .anyMatch(grant -> grant.getVolume().isEmpty() || grant.getVolume().equals(id));
    return granted ? volume : UNKNOWN_VOLUME;
  }

  /** Whether the request repeats or replaces a session, or follows a courtesy state. */
  private boolean hasPlace(OpenSession open, Party party) {
    for (SessionRecord known : sessions) {
      boolean repeats =
          (open.getAttempt() != 0 && known.getAttempt() == open.getAttempt())
              || (hasReclaimRight(known, open) && known.getSession() > open.getFormerSession());
      if ((repeats || isOfMount(known, open)) && party(known).equals(party)) {
        return true;
      }
    }
    // Removed, because a courtesy state has only one reclaiming session.
    return courtesyStates.removeIf(known ->
        (hasReclaimRight(known, open) || isOfMount(known, open)) && party(known).equals(party));
  }

  private static boolean hasReclaimRight(SessionRecord known, OpenSession open) {
    return open.getReclaimRight() != 0 && known.getReclaimRight() == open.getReclaimRight();
  }

  private static boolean isOfMount(SessionRecord known, OpenSession open) {
    return open.getMount() != 0 && known.getMount() == open.getMount();
  }

  private void maybeCount() {
    if (context.nowNs() - countedNs >= COUNT_NS) {
      countedNs = context.nowNs();
      context.catalogue(this::count);
    }
  }

  private Catalogue count(Catalogue catalogue) {
    volumes.clear();
    catalogue.volumes().forEach(volume -> volumes.put(volume.getName(), volume.getVolume()));
    sessions = catalogue.sessions();
    courtesyStates = new ArrayList<>(catalogue.courtesyStates());
    places.clear();
    sessions.forEach(session -> places.take(party(session), places(session)));
    admitted.forEach(open -> places.take(open.party, open.places));
    return catalogue;
  }

  private void maybeLog() {
    while (logging < LOGGING_MAX && !turns.isEmpty()) {
      Party party = turns.remove();
      Open open = waiting.get(party).remove();
      if (waiting.get(party).isEmpty()) {
        waiting.remove(party);
      } else {
        turns.add(party);
      }
      logging++;
      open.log.accept(() -> context.enter(() -> onLogged(open)));
    }
  }

  private void onLogged(Open open) {
    logging--;
    admitted.remove(open);
    maybeLog();
  }
}
