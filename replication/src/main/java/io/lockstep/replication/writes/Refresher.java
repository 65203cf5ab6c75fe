package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.leases.SuspendableLease;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.FileAccounts;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Tally;
import io.lockstep.wire.posix.AccountIds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Sends the sizes and times of files to the master. Nothing else in a mount does (I15).
 *
 * <p>A file is in one message at a time, so an older size never arrives after a newer one. A
 * message without an answer may still arrive. The leases of its files therefore end unclean, and
 * the next size has a newer token.
 *
 * <p>Confined to the replication agent.
 */
final class Refresher {
  private static final int BATCH_MAX = 256;

  /**
   * @param version of the buffer, as far as the report covers it
   * @param paused whether the lease has paused since; the master skips a report whose token is old
   */
  private record Sent(
      WriteCycles file,
      AccountIds accounts,
      long version,
      BooleanSupplier paused,
      List<Consumer<Boolean>> then) {}

  /** The tallies of one post-op, on their way to the log. Confined to the replication agent. */
  private static final class TallyNote {
    final List<Tally> tallies;

    /** Null until the master has answered. */
    @Nullable Boolean logged;

    /** Null until the master has the sizes of the post-op. */
    @Nullable Consumer<Boolean> then;

    TallyNote(List<Tally> tallies) {
      this.tallies = tallies;
    }

    void maybeEnd() {
      if (logged != null && then != null) {
        then.accept(logged);
      }
    }
  }

  private final MountSession session;
  private final OwnershipEnds ownershipEnds = new OwnershipEnds();
  private final ClosedInodes closed = new ClosedInodes();
  private final ReportedGrowth growth = new ReportedGrowth();
  private final Map<WriteCycles, List<Consumer<Boolean>>> wanted = new LinkedHashMap<>();

  /** The files that are in a message, each with what waits for the answer. */
  private final Map<WriteCycles, List<Runnable>> underWay = new HashMap<>();

  /** At most one for each set. They go with the next message. */
  private final List<TallyNote> unsentNotes = new ArrayList<>();

  /** Reports gather while a batch is under way. */
  private boolean inFlight;

  Refresher(MountSession session) {
    this.session = session;
  }

  /** By any thread. */
  ClosedInodes closed() {
    return closed;
  }

  /** By any thread. */
  ReportedGrowth growth() {
    return growth;
  }

  OwnershipEnds ownershipEnds() {
    return ownershipEnds;
  }

  /**
   * Reports at least one file, in one message if possible. {@code then} gets true when the master
   * has their times, and the sizes that the members had received before this call. It gets false if
   * a lease pauses.
   */
  void refresh(List<WriteCycles> files, Consumer<Boolean> then) {
    int[] left = {files.size()};
    boolean[] told = {true};
    Consumer<Boolean> onEach =
        ok -> {
          told[0] &= ok;
          left[0]--;
          if (left[0] == 0) {
            then.accept(told[0]);
          }
        };
    files.forEach(file -> wanted.computeIfAbsent(file, _ -> new ArrayList<>()).add(onEach));
    pump();
  }

  /**
   * The same, but {@code then} gets true only when the log also remembers the tallies (P55). They
   * need a message of their own only if the master has all sizes and times already.
   */
  void refresh(List<WriteCycles> files, List<Tally> tallies, Consumer<Boolean> then) {
    if (tallies.isEmpty()) {
      refresh(files, then);
      return;
    }
    TallyNote note = new TallyNote(tallies);
    unsentNotes.add(note);
    refresh(
        files,
        told -> {
          if (told) {
            note.then = then;
            note.maybeEnd();
            pump();
          } else {
            unsentNotes.remove(note);
            then.accept(false);
          }
        });
  }

  /**
   * Has the master make a change under the exclusive lease, whose buffer must be empty.
   *
   * @param again runs instead of {@code then} if the change was not made, and the lease has got a
   *     new token (P33)
   */
  void set(WriteCycles file, SetAttributes change, Consumer<Reply> then, Runnable again) {
    SuspendableLease lease = file.suspension();
    Token token = Convert.token(change.getToken());
    Runnable later = () -> set(file, change, then, again);
    if (!maySend(file)) {
      RareBranch.SIZE_WAITS_FOR_REPORT.reach();
      underWay.get(file).add(later);
    } else if (lease.isPaused()) {
      lease.afterPause(later);
    } else if (file.buffer().isSizeLeftToMembers()) {
      then.accept(Replies.failure(ErrorCode.IO_ERROR, "the lease has ended"));
    } else if (!lease.token(token).equals(token)) {
      again.run();
    } else {
      BooleanSupplier paused = lease.watch();
      Predicate<Reply> fenced =
          reply -> Replies.code(reply) == ErrorCode.STALE_TOKEN && paused.getAsBoolean();
      ReportedGrowth.Report report = growth.begin();
      countAsSent(file, report);
      send(
          List.of(file),
          Request.newBuilder().setSetAttributes(change),
          report,
          fenced,
          reply -> {
            if (fenced.test(reply)) {
              later.run();
            } else {
              then.accept(reply);
            }
          });
    }
  }

  /** Must come before the file stops counting these bytes as unreported. */
  private static void countAsSent(WriteCycles file, ReportedGrowth.Report report) {
    report.onSending(file.accounts().get(), Math.max(0, file.buffer().unreportedBytes()));
  }

  private boolean maySend(WriteCycles file) {
    return file.rules().maySendSize(underWay.containsKey(file));
  }

  private void pump() {
    if (inFlight) {
      return;
    }
    List<Sent> batch = new ArrayList<>();
    List<Runnable> answers = new ArrayList<>();
    RefreshInodes.Builder body = RefreshInodes.newBuilder();
    ReportedGrowth.Report report = growth.begin();
    Iterator<WriteCycles> files = wanted.keySet().iterator();
    while (files.hasNext() && batch.size() < BATCH_MAX) {
      WriteCycles file = files.next();
      if (!maySend(file)) {
        continue;
      }
      WriteBuffer buffer = file.buffer();
      List<Consumer<Boolean>> then = wanted.get(file);
      files.remove();
      long version = buffer.version();
      RefreshInodes.Update update = buffer.untold();
      boolean paused = file.suspension().isPaused();
      if (update == null || paused) {
        boolean told = !paused && !buffer.isSizeLeftToMembers();
        then.forEach(each -> answers.add(() -> each.accept(told)));
      } else {
        long size = file.rules().reportedSize(buffer.receivedSize(), update.getSize());
        body.addUpdates(update.toBuilder().setSize(size));
        countAsSent(file, report);
        buffer.onReported(update);
        if (closed.isWanted() && closed.contains(buffer.inode())) {
          body.addClosed(buffer.inode());
        }
        batch.add(
            new Sent(
                file,
                file.accounts().get(),
                size == update.getSize() ? version : 0,
                file.suspension().watch(),
                then));
      }
    }
    if (!batch.isEmpty() || unsentNotes.stream().anyMatch(note -> note.then != null)) {
      sendBatch(batch, body, report);
    }
    // Last, because they may ask for further reports.
    answers.forEach(Runnable::run);
  }

  private void sendBatch(
      List<Sent> batch, RefreshInodes.Builder body, ReportedGrowth.Report report) {
    List<TallyNote> notes = List.copyOf(unsentNotes);
    unsentNotes.clear();
    notes.forEach(note -> body.addAllTallies(note.tallies));
    inFlight = true;
    session.counters().add(Counters.Phase.REFRESHES);
    send(
        batch.stream().map(Sent::file).toList(),
        Request.newBuilder().setRefreshInodes(body),
        report,
        _ -> false,
        reply -> {
          takeAccounts(batch, reply.getFileAccounts().getItemsList());
          for (TallyNote note : notes) {
            note.logged = Replies.isOk(reply) && !reply.getLateTally();
            note.maybeEnd();
          }
          onRefreshed(batch, Replies.isOk(reply));
        });
  }

  private static void takeAccounts(List<Sent> batch, List<FileAccounts.Item> items) {
    Map<Long, AccountIds> present = new HashMap<>();
    items.forEach(item ->
        present.put(item.getInode(), AccountIds.of(item.getUid(), item.getGid(), item.getTag())));
    for (Sent sent : batch) {
      AccountIds answered = present.get(sent.file.buffer().inode());
      if (answered != null) {
        sent.file.accounts().onAnswer(sent.accounts, answered);
      }
    }
  }

  private void onRefreshed(List<Sent> batch, boolean answered) {
    for (Sent sent : batch) {
      boolean told = answered && !sent.paused.getAsBoolean();
      if (told) {
        sent.file.buffer().told(sent.version);
      }
      sent.then.forEach(then -> then.accept(told));
    }
    inFlight = false;
  }

  private void send(
      List<WriteCycles> files,
      Request.Builder request,
      ReportedGrowth.Report report,
      Predicate<Reply> expected,
      Consumer<Reply> then) {
    List<Runnable> waiting = new ArrayList<>();
    files.forEach(file -> underWay.put(file, waiting));
    session.ask(
        request.build(),
        session.patienceNs(),
        reply -> {
          report.onAnswered();
          ErrorCode code = Replies.code(reply);
          if (!code.isOk() && code.advice() != ErrorCode.Advice.FIX && !expected.test(reply)) {
            RareBranch.SIZE_REPORT_UNANSWERED.reach();
            files.forEach(WriteCycles::onReportUnanswered);
          }
          then.accept(reply);
          files.forEach(underWay::remove);
          waiting.forEach(Runnable::run);
          pump();
        });
  }
}
