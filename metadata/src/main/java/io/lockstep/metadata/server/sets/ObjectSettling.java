package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.core.SetConfig;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClearDirty;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SealObject;
import io.lockstep.wire.message.SettleObject;
import io.lockstep.wire.message.SyncObjects;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tries once to make the copies of one object equal after an unclean end (P1), at one epoch:
 *
 * <pre>
 * seal -> no member dirty, RW copies whole and of one length: that length to the master, done
 *   -> if all RW copies are half repaired: keep one of them as it is, perhaps after a reopening
 *   -> the other RW members copy from the newest, then the WO members
 *   -> sync the newest -> size to the master
 *   -> clear the dirty marks
 * </pre>
 *
 * <p>Every step may be repeated. A try that ends early leaves the marks, so the next try continues.
 * A member that copies for long reports what is left, and is asked again as long as that shrinks.
 *
 * <p>An RW member that misses the object (I14) is only sealed. At the end it is asked to fetch the
 * object, and nobody waits for that.
 *
 * <p>Confined to the master agent.
 */
final class ObjectSettling {
  private static final Logger LOG = LoggerFactory.getLogger(ObjectSettling.class);

  /** A member that copies must get further within the time of this many calls. */
  private static final int PULL_CALLS = 15;

  private static final int REPORT_MS = 1000;

  /** Hears how a try goes. */
  interface Listener {
    /** Whether the others may copy from this member under the token of this try. */
    boolean tryChoose(Member source);

    /** The members are still copying. The slowest has so many bytes left to compare. */
    void onProgress(long leftBytes);

    /** The log has another size or time for the file. */
    void onRefreshed();

    void onEnded(Result result);
  }

  /**
   * How a try ended.
   *
   * @param code OK = the object is settled, or needed no settling
   * @param failed the member that did not do its part, or null
   * @param cause of a failure, for people
   */
  record Result(ErrorCode code, Member failed, String cause) {
    static final Result SETTLED = new Result(ErrorCode.OK, null, "");
  }

  private final MasterContext ports;
  private final Namespace namespace;
  private final SetConfig config;
  private final List<Member> members;
  private final List<Member> missing = new ArrayList<>();
  private final long inode;
  private final Token token;
  private final SizeRules rules;
  private final Listener then;
  private final Map<Integer, ObjectState> states = new TreeMap<>();

  private long leftBytes = Long.MAX_VALUE;
  private long advancedNs;

  /**
   * @param token to seal with
   */
  ObjectSettling(
      MasterContext ports,
      Namespace namespace,
      SizeRules rules,
      SetConfig config,
      long inode,
      Token token,
      Listener then) {
    this.ports = ports;
    this.namespace = namespace;
    this.config = config;
    this.members = new ArrayList<>(config.writers());
    this.inode = inode;
    this.token = token;
    this.rules = rules;
    this.then = then;
  }

  void start() {
    Request request = sealRequest();
    ports.askAll(members, _ -> request, ports.times().memberCallNs(), this::onStates);
  }

  private Request sealRequest() {
    return Request.newBuilder()
        .setSealObject(
            SealObject.newBuilder()
                .setSet(config.set())
                .setEpoch(config.epoch())
                .setInode(inode)
                .setToken(Convert.message(token)))
        .build();
  }

  private void onStates(Map<Integer, Reply> replies) {
    if (endedByFailure(replies)) {
      return;
    }
    replies.forEach((member, reply) -> states.put(member, reply.getObjectState()));
    if (states.values().stream().anyMatch(ObjectState::getTombstone)) {
      then.onEnded(Result.SETTLED);
      return;
    }
    members.stream().filter(this::misses).forEach(missing::add);
    members.removeAll(missing);
    if (!missing.isEmpty() && members.stream().noneMatch(each -> each.mode() == MemberMode.RW)) {
      RareBranch.SETTLING_FINDS_NO_COPY.reach();
      onNoCopy();
      return;
    }
    missing.forEach(member -> states.remove(member.id()));
    List<ObjectState> copies =
        members.stream()
            .filter(member -> member.mode() == MemberMode.RW)
            .map(member -> states.get(member.id()))
            .filter(state -> !state.getDamaged())
            .toList();
    if (members.stream().allMatch(this::isSettled)
        && copies.stream().mapToLong(ObjectState::getSize).distinct().count() <= 1) {
      copies.stream()
          .findFirst()
          .ifPresentOrElse(copy -> refresh(copy, false, this::onEqual), this::onEqual);
      return;
    }
    Member source = source();
    if (!then.tryChoose(source)) {
      then.onEnded(new Result(ErrorCode.STALE_TOKEN, null, "another source needs another token"));
    } else if (states.get(source.id()).getHalfRepaired()) {
      RareBranch.SETTLING_KEEPS_HALF_COPY.reach();
      new HalfHealedFiles(ports, namespace).onKept(config.set(), inode);
      ports.askAll(
          List.of(source),
          _ -> settleRequest(source, 0),
          ports.times().memberCallNs(),
          kept -> onKept(source, kept));
    } else {
      pull(source);
    }
  }

  private boolean misses(Member member) {
    return member.mode() == MemberMode.RW && states.get(member.id()).getMissing();
  }

  /** Nobody can use the file. If its size is in doubt, it waits for a copy or for its deletion. */
  private void onNoCopy() {
    Attributes known = ports.read(state -> namespace.attributes(state, inode));
    boolean waits =
        known != null
            && known.getNlink() > 0
            && states.values().stream().anyMatch(ObjectState::getDirty);
    then.onEnded(
        waits
            ? new Result(ErrorCode.CORRUPT, null, "no replica in step has the file")
            : Result.SETTLED);
  }

  /** The next lease does not wait for the fetch, which fails if it meets a write of that lease. */
  private void onEqual() {
    List<Member> sources = members.stream().filter(each -> each.mode() == MemberMode.RW).toList();
    if (!missing.isEmpty()) {
      RareBranch.SETTLING_FETCHES_MISSING_COPY.reach();
      // One of them may have a bad block, so each try picks one by chance.
      int turn = Long.hashCode(ports.nowNs() / 1000);
      Request fetch = settleRequest(sources.get(Math.floorMod(turn, sources.size())), REPORT_MS);
      ports.askAll(missing, _ -> fetch, ports.times().memberCallNs(), _ -> {});
    }
    then.onEnded(Result.SETTLED);
  }

  /** Whether a broken-off settling left this RW member a mixed copy. A WO member heals anyway. */
  static boolean isHalfSettled(Member member, ObjectState state) {
    return state.getHalfRepaired() && !state.getMissing() && member.mode() == MemberMode.RW;
  }

  private boolean isSettled(Member member) {
    ObjectState state = states.get(member.id());
    return !state.getDirty() && !isHalfSettled(member, state);
  }

  private void onKept(Member source, Map<Integer, Reply> replies) {
    if (!endedByFailure(replies)) {
      states.put(source.id(), replies.get(source.id()).getObjectState());
      pull(source);
    }
  }

  private Request settleRequest(Member source, int reportMs) {
    return Request.newBuilder()
        .setSettleObject(
            SettleObject.newBuilder()
                .setSet(config.set())
                .setEpoch(config.epoch())
                .setInode(inode)
                .setToken(Convert.message(token))
                .setReportAfterMs(reportMs)
                .setSource(source.id())
                .setSourceAddress(ports.address(source.daemon())))
        .build();
  }

  private void pull(Member source) {
    List<Member> others = members.stream().filter(member -> member.id() != source.id()).toList();
    List<Member> last =
        others.stream()
            .filter(member -> member.mode() != MemberMode.RW && rules.settlesHealingLast())
            .toList();
    List<Member> first = others.stream().filter(member -> !last.contains(member)).toList();
    pull(source, first, () -> pull(source, last, () -> sync(source)));
  }

  private void pull(Member source, List<Member> copying, Runnable next) {
    Request pull = settleRequest(source, REPORT_MS);
    ports.askAll(
        copying,
        _ -> pull,
        TimeUnit.MILLISECONDS.toNanos(REPORT_MS) + ports.times().memberCallNs(),
        pulled -> onPulled(source, copying, pulled, next));
  }

  /**
   * Chooses the RW member that the others copy from: a complete copy before a half repaired or
   * damaged one, and a lost one last, then the shortest copy on a full disk, then the middle length
   * if a vote follows, then the newest dirty mark, then the widest one, then the longest copy.
   */
  private Member source() {
    return members.stream()
        .filter(member -> member.mode() == MemberMode.RW)
        .max(
            Comparator.comparing((Member m) -> !states.get(m.id()).getHalfRepaired())
                .thenComparing(member -> !states.get(member.id()).getDamaged())
                .thenComparing(member -> !states.get(member.id()).getLost())
                .thenComparingLong(this::tightness)
                .thenComparing(this::hasVotedLength)
                .thenComparing(this::dirtyToken)
                .thenComparingLong(member -> states.get(member.id()).getDirtyCycle())
                .thenComparingLong(this::coveredResidues)
                .thenComparingLong(member -> states.get(member.id()).getSize()))
        .orElse(members.getFirst());
  }

  /**
   * A write that full disks have refused can only be undone on the others, not completed. A copy
   * that is shorter than the master's size may be damaged, and gets no preference, unless its
   * writer has truncated it.
   */
  private long tightness(Member member) {
    ObjectState state = states.get(member.id());
    Attributes known =
        state.getDiskFull() ? ports.read(rows -> namespace.attributes(rows, inode)) : null;
    return known != null && (state.getTruncated() || state.getSize() >= Layouts.objectSize(known))
        ? -state.getSize()
        : Long.MIN_VALUE;
  }

  /**
   * A power cut may have undone a truncation on some copies. The majority that decides the blocks
   * must also decide the length (P37). So it must for a copy that has kept its mark, and forgotten
   * all the bytes under it (P55).
   */
  private boolean hasVotedLength(Member member) {
    List<ObjectState> whole =
        members.stream()
            .filter(each -> each.mode() == MemberMode.RW)
            .map(each -> states.get(each.id()))
            .filter(state -> !state.getHalfRepaired())
            .sorted(Comparator.comparingLong(ObjectState::getSize))
            .toList();
    return whole.stream().anyMatch(state -> state.getDoubted() || state.hasResidue())
        && states.get(member.id()).getSize() == whole.get(whole.size() / 2).getSize();
  }

  /**
   * Counts the copies whose marked regions this one has marked, too. A source is outvoted only in
   * its own regions, and a disk may have forgotten that its mark has widened (P55).
   */
  private long coveredResidues(Member member) {
    RangeSet own = RangeSet.of(residue(states.get(member.id())));
    return states.values().stream()
        .filter(other -> residue(other).stream().allMatch(range -> own.gaps(range).isEmpty()))
        .count();
  }

  private static List<Range> residue(ObjectState state) {
    return state.getResidue().getMarkedList().stream()
        .map(range -> new Range(range.getOffset(), range.getEnd()))
        .toList();
  }

  private Token dirtyToken(Member member) {
    ObjectState state = states.get(member.id());
    return state.getDirty() ? Convert.token(state.getDirtyToken()) : Token.NONE;
  }

  private void onPulled(
      Member source, List<Member> copying, Map<Integer, Reply> replies, Runnable next) {
    for (Member member : copying) {
      Reply reply = replies.get(member.id());
      ErrorCode code = Replies.code(reply);
      if (!code.isOk() && code != ErrorCode.IO_ERROR && code != ErrorCode.NO_SPACE) {
        RareBranch.SETTLING_PULL_FAILED.reach();
        // The source itself may have failed. The seal of the next try shows which member it is.
        then.onEnded(
            code == ErrorCode.OBJECT_DELETED
                ? Result.SETTLED
                : new Result(code, null, cause(member, reply)));
        return;
      }
    }
    if (endedByFailure(replies)) {
      return;
    }
    replies.forEach((member, reply) -> states.put(member, reply.getObjectState()));
    List<Member> busy =
        copying.stream().filter(member -> states.get(member.id()).hasLeftBytes()).toList();
    if (busy.isEmpty()) {
      next.run();
    } else {
      RareBranch.SETTLING_TAKES_LONG.reach();
      onBusy(source, busy, next);
    }
  }

  private void onBusy(Member source, List<Member> busy, Runnable next) {
    LongSummaryStatistics left =
        busy.stream()
            .mapToLong(member -> states.get(member.id()).getLeftBytes())
            .summaryStatistics();
    if (left.getSum() != leftBytes) {
      leftBytes = left.getSum();
      advancedNs = ports.nowNs();
    }
    if (ports.nowNs() - advancedNs > PULL_CALLS * ports.times().memberCallNs()) {
      then.onEnded(
          new Result(ErrorCode.TIMED_OUT, null, name(busy.getFirst()) + " does not get further"));
    } else {
      then.onProgress(left.getMax());
      pull(source, busy, next);
    }
  }

  private void sync(Member source) {
    Request sync =
        Request.newBuilder()
            .setSyncObjects(
                SyncObjects.newBuilder()
                    .setSet(config.set())
                    .setEpoch(config.epoch())
                    .addInodes(inode))
            .build();
    ports.askAll(
        List.of(source),
        _ -> sync,
        ports.times().memberCallNs(),
        synced -> onSynced(source, synced));
  }

  private void onSynced(Member source, Map<Integer, Reply> replies) {
    if (endedByFailure(replies)) {
      return;
    }
    Reply reply = replies.get(source.id());
    if (reply.getSyncObjects().getFailuresCount() > 0) {
      RareBranch.SETTLING_SOURCE_CANNOT_SYNC.reach();
      int code = reply.getSyncObjects().getFailures(0).getCode();
      then.onEnded(
          new Result(ErrorCode.ofNumber(code), source, name(source) + " cannot sync its copy"));
      return;
    }
    refresh(states.get(source.id()), true, this::clear);
  }

  /**
   * Gives the master the length of the settled copy as the size. The time of the last write counts
   * only if the master knows of no later write, and no application chose another one. The latter is
   * decided in the log, because a mount may report its choice meanwhile.
   */
  private void refresh(ObjectState settled, boolean wasDirty, Runnable next) {
    Attributes now = ports.read(state -> namespace.attributes(state, inode));
    if (now == null) {
      // The inode was deleted meanwhile. Its object will be deleted, too.
      then.onEnded(Result.SETTLED);
      return;
    }
    if (!rules.logsSettledSize(wasDirty, Layouts.objectSize(now), settled.getSize())) {
      next.run();
      return;
    }
    if (!wasDirty) {
      LOG.warn(
          "inode {} had the wrong size {}: its replicas have {} bytes, which is its size now",
          ports.read(state -> namespace.fileOf(state, inode)),
          Layouts.objectSize(now),
          settled.getSize());
    }
    Token writer = members.stream().map(this::dirtyToken).max(Token::compareTo).orElseThrow();
    RefreshInodes.Update.Builder update =
        RefreshInodes.Update.newBuilder()
            .setInode(inode)
            .setToken(Convert.message(rules.settlingToken(token, writer)))
            .setSize(settled.getSize())
            .setWriter(Convert.message(writer));
    if (settled.hasAllocated()) {
      update.setAllocated(settled.getAllocated());
    }
    Timestamp written =
        SettledTime.of(now, settled, wasDirty ? writer : Token.NONE, ports.wallTimeNs());
    if (written != null) {
      update.setMtime(written).setCtime(written);
      update.setCopyWrittenUnder(Convert.message(writer));
    }
    ports.log(
        LogOperation.newBuilder()
            .setMutation(
                Request.newBuilder()
                    .setRefreshInodes(RefreshInodes.newBuilder().addUpdates(update))),
        reply -> {
          if (Replies.isOk(reply)) {
            then.onRefreshed();
            next.run();
          } else {
            then.onEnded(
                new Result(
                    Replies.code(reply), null, "the size is not logged: " + reply.getMessage()));
          }
        });
  }

  private List<Integer> absent() {
    return config.members().stream()
        .map(Member::id)
        .filter(id -> members.stream().noneMatch(member -> member.id() == id))
        .filter(id -> missing.stream().noneMatch(member -> member.id() == id))
        .toList();
  }

  private ClearDirty.Item item(ObjectState state) {
    return ClearDirty.Item.newBuilder()
        .setInode(inode)
        .setToken(state.getDirtyToken())
        .setCycle(state.getDirtyCycle())
        .build();
  }

  /**
   * Clears each member's own mark, and the newest mark on every member: a heal that learned of it
   * elsewhere must not set it again. The seal has left the pending marks about absent members (P2).
   */
  private void clear() {
    ObjectState newest =
        states.values().stream()
            .filter(ObjectState::getDirty)
            .max(
                Comparator.comparing((ObjectState state) -> Convert.token(state.getDirtyToken()))
                    .thenComparingLong(ObjectState::getDirtyCycle))
            .orElse(ObjectState.getDefaultInstance());
    ports.askAll(
        members,
        member -> {
          ClearDirty.Builder clear =
              ClearDirty.newBuilder()
                  .setSet(config.set())
                  .setEpoch(config.epoch())
                  .addAllAbsent(absent());
          ObjectState own = states.get(member.id());

          clear.addItems(item(newest));
          if (own.getDirty() && !item(own).equals(item(newest))) {
            RareBranch.SETTLING_CLEARS_OLDER_MARK.reach();
            clear.addItems(item(own));
          }
          return Request.newBuilder().setClearDirty(clear).build();
        },
        ports.times().memberCallNs(),
        replies -> {
          if (!endedByFailure(replies)) {
            onEqual();
          }
        });
  }

  private String name(Member member) {
    return "the daemon at " + ports.address(member.daemon());
  }

  private String cause(Member member, Reply reply) {
    return name(member) + " answers " + Replies.code(reply) + ": " + reply.getMessage();
  }

  private boolean endedByFailure(Map<Integer, Reply> replies) {
    for (Member member : members) {
      Reply reply = replies.get(member.id());
      if (reply == null || Replies.isOk(reply)) {
        continue;
      }
      ErrorCode code = Replies.code(reply);
      switch (code) {
        case OBJECT_DELETED -> then.onEnded(Result.SETTLED);
        case STALE_TOKEN, STALE_EPOCH, BUSY, SET_CLOSED, NEEDS_REOPENING ->
            then.onEnded(new Result(code, null, cause(member, reply)));
        default -> then.onEnded(new Result(code, member, cause(member, reply)));
      }
      return true;
    }
    return false;
  }
}
