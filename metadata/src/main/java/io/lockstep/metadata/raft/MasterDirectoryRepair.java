package io.lockstep.metadata.raft;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.TornEnd;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Mends the part of a master's directory that a {@link DamageNotes note} names, while Ratis does
 * not run (P39). The master neither votes nor serves meanwhile. A crash at any step leaves the
 * note, and the next start goes on. Confined to its caller, but any thread may send it a request.
 */
public final class MasterDirectoryRepair implements RequestHandler {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(2);

  /**
   * One log in 512 ends with a sector after a crash, so that must not need all masters for ever.
   */
  private static final long ALIGNED_WAIT_NS = TimeUnit.SECONDS.toNanos(10);

  private static final TornEnd NO_LOG = TornEnd.newBuilder().setTerm(-1).build();

  private final MasterDirectory directory;
  private final MasterDamage.Part part;
  private final PeerDirectory peers;
  private final List<String> others;
  private final DamageNotes notes;
  private final String damage;
  private final long beganNs;
  private final LogCheck log;
  private MastersHeard heard = MastersHeard.NONE;

  /** Whether the state cannot be mended below this log. */
  private volatile boolean givesUpLog;

  /**
   * @param others the addresses of the other masters
   */
  public MasterDirectoryRepair(
      MasterDirectory directory,
      MasterDamage.Part part,
      PeerDirectory peers,
      List<String> others,
      long nowNs)
      throws IOException {
    this.directory = directory;
    this.part = part;
    this.peers = peers;
    this.others = List.copyOf(others);
    this.notes = new DamageNotes(directory.path());
    this.damage = notes.text(part);
    this.beganNs = nowNs;
    // The log is read again, because an error of the disk may have passed.
    this.log = part == MasterDamage.Part.LOG ? LogCheck.of(directory) : LogCheck.ofFiles(directory);
    this.givesUpLog = log.isDamaged();
  }

  /** A log that is given up never votes again, so no torn log may wait for it. */
  ListMastersReply self() {
    ListMastersReply.Builder said =
        ListMastersReply.newBuilder().setCluster(directory.cluster()).setSelf(directory.master());
    if (givesUpLog) {
      said.setTornEnd(NO_LOG);
    } else if (part == MasterDamage.Part.LOG) {
      said.setTornEnd(log.end());
    }
    return said.build();
  }

  /**
   * Makes one attempt. After the last one, the directory has to be opened again.
   *
   * @return why the master has to wait; empty = it is done
   */
  public Optional<String> attempt(long nowNs) throws IOException {
    if (MasterDirectory.glance(directory.path()).joining() && Files.notExists(directory.raft())) {
      // A crash has left only the note.
      notes.onMended(part);
      return Optional.empty();
    }
    if (part == MasterDamage.Part.STATE && !givesUpLog) {
      return mendState();
    }
    if (!givesUpLog && log.finding() == LogCheck.Finding.SOUND) {
      notes.drop(part);
      return Optional.empty();
    }
    if (others.isEmpty()) {
      return Optional.of(damage + "; " + log.advice());
    }
    MastersHeard earlier = heard;
    heard = ask();
    if (givesUpLog && heard.haveAllOf(earlier)) {
      directory.beginAnew(damage);
      notes.onMended(part);
      notes.drop(MasterDamage.Part.STATE);
    } else if (!givesUpLog
        && (heard.haveAllOf(earlier)
            || heard.need(self(), log.voters())
            || hasWaitedEnough(nowNs))) {
      cutEnd();
    } else {
      return Optional.of(waitingText());
    }
    return Optional.empty();
  }

  private Optional<String> mendState() throws IOException {
    try {
      StateRepair.mend(directory, peers, others);
    } catch (IOException e) {
      givesUpLog =
          MasterDamage.in(e).filter(found -> found.part() == MasterDamage.Part.LOG).isPresent();
      return Optional.of(
          damage
              + "; "
              + IoReason.withFile(e)
              + (givesUpLog && others.isEmpty()
                  ? "; " + LogCheck.restoreAdvice(directory.path())
                  : ""));
    }
    notes.onMended(part);
    return Optional.empty();
  }

  private boolean hasWaitedEnough(long nowNs) {
    return log.finding() == LogCheck.Finding.ALIGNED && nowNs - beganNs >= ALIGNED_WAIT_NS;
  }

  private void cutEnd() throws IOException {
    Path file = LogRepair.segments(directory).lastEntry().getValue();
    if (log.finding() == LogCheck.Finding.TORN) {
      notes.keepTorn(file);
    }
    LogRepair.cutEnd(file);
    if (log.finding() == LogCheck.Finding.ALIGNED) {
      notes.drop(part);
    } else {
      notes.onMended(part);
    }
  }

  private String waitingText() {
    return damage
        + "; it waits until the other masters have a leader and all of its log ("
        + (heard.running().isEmpty()
            ? "none runs"
            : "running: " + String.join(", ", heard.running().keySet()))
        + "); only if the missing masters are lost for good, "
        + lastResort();
  }

  private String lastResort() {
    if (!givesUpLog) {
      return "stop this one, then, " + log.advice();
    }
    return heard.running().isEmpty()
        ? "stop all masters, then, " + log.advice()
        : "stop all masters, and restore the directory of one that runs now: lockstep metadata restore DIR --data DIR";
  }

  private MastersHeard ask() {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    Map<String, ListMastersReply> running = new TreeMap<>();
    Map<String, ListMastersReply> waiting = new TreeMap<>();
    // The group may have changed while this master was away.
    Stream<String> named =
        heard.running().values().stream()
            .flatMap(each -> each.getMastersList().stream())
            .map(MasterRow::getAddress);
    List<CompletableFuture<Reply>> calls =
        Stream.concat(others.stream(), named)
            .filter(address -> !address.isEmpty())
            .distinct()
            .map(address -> Calls.async(peers.peer(address), list, ASK_NS))
            .toList();
    for (CompletableFuture<Reply> call : calls) {
      Reply reply = call.join();
      ListMastersReply answer = reply.getListMasters();
      if (answer.getCluster() == directory.cluster()
          && !answer.getSelf().equals(directory.master())) {
        (Replies.isOk(reply) ? running : waiting).put(answer.getSelf(), answer);
      }
    }
    return new MastersHeard(running, waiting);
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    payload.release();
    ErrorCode code =
        MasterGroup.KINDS.contains(request.getBodyCase())
            ? ErrorCode.CLOSING
            : ErrorCode.NOT_LEADER;
    Reply refusal = Replies.failure(code, "this master waits to be repaired");
    responder.reply(
        request.hasListMasters() ? refusal.toBuilder().setListMasters(self()).build() : refusal);
  }
}
