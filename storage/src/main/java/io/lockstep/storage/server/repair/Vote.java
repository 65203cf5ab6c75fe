package io.lockstep.storage.server.repair;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.Ballot;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.ObjectTask;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.BallotRead;
import io.lockstep.storage.server.objects.OwnReads;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CastBallot;
import io.lockstep.wire.message.CastBallotReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has the members in step decide the doubted blocks in one range of the local copy (P37). It
 * gathers their hashes, and then the bytes of each block on which most do not agree with this
 * member. {@link Ballot} says which bytes win.
 *
 * <p>A member with a bad copy abstains. One that does not answer fails the vote, since it may have
 * the only right bytes.
 *
 * <p>Made on the disk agent of the object, and then confined to the control agent.
 */
final class Vote {
  private static final Logger LOG = LoggerFactory.getLogger(Vote.class);
  private static final int BLOCK = Limits.BLOCK_BYTES;

  private final DaemonContext context;
  private final Replica replica;
  private final Replica.View view;
  private final ObjectKey key;
  private final Range range;
  private final ObjectMarks marks;
  private final long stamp;
  private final RangeSet disputed = new RangeSet();

  /** Of the bytes with which this member has voted, by offset. The disk may damage them later. */
  private final NavigableMap<Long, Integer> sums = new TreeMap<>();

  private Consumer<Optional<String>> then;

  Vote(
      DaemonContext context, Replica replica, Replica.View view, StoredObject object, Range range) {
    this.context = context;
    this.replica = replica;
    this.view = view;
    this.key = object.key();
    this.range = range;
    this.marks = object.marks();
    this.stamp = object.repair().stamp(context.nowNs());
    new UnverifiedBlocks(object).within(range).forEach(part -> disputed.add(part.blocks()));
  }

  /**
   * @param onEnded gets the cause of a failure, for people
   */
  void start(Consumer<Optional<String>> onEnded) {
    then = onEnded;
    gather(new Range(range.offset(), disputed.end()), /* withBytes= */ false, this::onHashes);
  }

  private void onHashes(Map<Integer, CastBallotReply> ballots) {
    ByteString own =
        ballots.getOrDefault(view.member(), CastBallotReply.getDefaultInstance()).getHashes();
    for (int at = 0; at < own.size(); at += Integer.BYTES) {
      long offset = range.offset() + (long) at / Integer.BYTES * BLOCK;
      sums.put(offset, ballots.get(view.member()).getSums(at / Integer.BYTES));
      int having = 0;
      int agreeing = 0;
      for (CastBallotReply ballot : ballots.values()) {
        if (ballot.getHashes().size() > at) {
          having++;
          agreeing +=
              ballot.getHashes().substring(at).startsWith(own.substring(at, at + Integer.BYTES))
                  ? 1
                  : 0;
        }
      }
      if (agreeing == having || Ballot.isMajority(agreeing, ballots.size())) {
        disputed.remove(new Range(offset, offset + BLOCK));
      }
    }
    next();
  }

  private void next() {
    if (disputed.count() == 0) {
      onDisk(
          object -> {
            if (object.repair().stamp(context.nowNs()) == stamp
                && context.disk(key.inode()).healRules().restoresSumsOfSource()) {
              new UnverifiedBlocks(object).learn(range, sums);
            }
            new UnverifiedBlocks(object).resolve(range);
            return true;
          },
          () -> then.accept(Optional.empty()));
      return;
    }
    Range run = disputed.ranges().getFirst();
    Range part = run.narrowedTo(0, run.offset() + (long) BallotRead.SENT_BLOCKS_MAX * BLOCK);
    disputed.remove(part);
    gather(
        part,
        /* withBytes= */ true,
        ballots -> onDisk(object -> decide(object, part, ballots), this::next));
  }

  /** On the disk agent. Returns false if the vote has to be repeated. */
  private boolean decide(StoredObject object, Range part, Map<Integer, CastBallotReply> cast)
      throws Outcome {
    if (!cast.containsKey(view.member())) {
      if (object.marks().equals(marks)) {
        throw new UnverifiedBlocks(object).abandon("its blocks cannot be read for a vote");
      }
      return false;
    }
    for (long at = part.offset(); at < Math.min(part.end(), object.sizeBytes()); at += BLOCK) {
      int index = (int) ((at - part.offset()) / BLOCK);
      Map<Integer, Ballot> ballots = new TreeMap<>();
      cast.forEach(
          (member, reply) -> ballot(reply, index).ifPresent(it -> ballots.put(member, it)));
      Ballot own = ballots.remove(view.member());
      if (own != null) {
        sums.putIfAbsent(at, UnverifiedBlocks.sumOf(own.bytes()));
      }
      List<Ballot> others = List.copyOf(ballots.values());
      // An earlier vote may have ended after this one was made.
      if (others.isEmpty()
          || new UnverifiedBlocks(object).within(new Range(at, at + BLOCK)).isEmpty()) {
        continue;
      }
      if (own != null && awaitsSettling(own, others, cast.values())) {
        return false;
      }
      int length = (int) Math.min(BLOCK, object.sizeBytes() - at);
      ByteBuffer elected =
          own == null ? Ballot.replacing(length, object.sizeBytes(), others) : own.against(others);
      if (own == null || !elected.equals(own.bytes())) {
        if (!isSealed(object, cast.values())) {
          return false;
        }
        if (elected.limit() < length) {
          throw new UnverifiedBlocks(object).abandon("it cannot read bytes that no other copy has");
        }
        replace(object, at, elected);
      }
    }
    return true;
  }

  /** Settling will take the longer of two copies whole, so this one must not spread before. */
  private static boolean awaitsSettling(
      Ballot own, List<Ballot> others, Collection<CastBallotReply> cast) {
    return others.size() == 1
        && own.isContradictedBy(others.getFirst())
        && cast.stream().noneMatch(CastBallotReply::getHalf);
  }

  private static Optional<Ballot> ballot(CastBallotReply reply, int index) {
    CastBallotReply.Block block =
        index < reply.getBlocksCount()
            ? reply.getBlocks(index)
            : CastBallotReply.Block.getDefaultInstance();
    ByteBuffer bytes = ByteBuffer.wrap(block.getBytes().toByteArray());
    return block.getUnreadable()
        ? Optional.empty()
        : Optional.of(
            new Ballot(bytes, Math.min(block.getProven(), bytes.limit()), reply.getSize()));
  }

  /**
   * Otherwise the block may have a write that is still on its way to the others, and will succeed.
   */
  private boolean isSealed(StoredObject object, Collection<CastBallotReply> ballots) {
    return marks.dirty() != null
        && ballots.stream()
            .allMatch(
                each -> marks.dirty().token().isOlderThan(Convert.token(each.getNewestToken())))
        && object.marks().equals(marks)
        && object.repair().stamp(context.nowNs()) == stamp;
  }

  private void replace(StoredObject object, long offset, ByteBuffer bytes) throws Outcome {
    try {
      object.write(offset, new ByteBuffer[] {bytes});
      RareBranch.VOTE_REPLACES_BLOCK.reach();
      LOG.debug("object {}: the other copies have replaced the block at {}", key, offset);
    } catch (Outcome e) {
      throw e.code() == ErrorCode.NO_SPACE
          ? new UnverifiedBlocks(object)
              .abandon("its disk has no room for a block that has won a vote")
          : e;
    }
  }

  private void onDisk(ObjectTask.Step<Boolean> step, Runnable next) {
    ObjectTask.run(
        context,
        key,
        object -> {
          replica.checkReader(view.epoch());
          return step.run(object);
        },
        (done, code) -> {
          if (Boolean.TRUE.equals(done)) {
            next.run();
          } else {
            fail(code.isOk() ? "the copies differ, and are not settled yet" : code.name());
          }
        });
  }

  private void gather(Range part, boolean withBytes, Consumer<Map<Integer, CastBallotReply>> next) {
    Request request =
        Request.newBuilder()
            .setCastBallot(
                CastBallot.newBuilder()
                    .setSet(key.set())
                    .setEpoch(view.epoch())
                    .setInode(key.inode())
                    .setOffset(part.offset())
                    .setBlocks((int) (part.length() / BLOCK))
                    .setWithBytes(withBytes))
            .build();
    List<Integer> voters = Stream.concat(Stream.of(view.member()), view.others().stream()).toList();
    Map<Integer, Reply> replies = new TreeMap<>();
    for (int member : voters) {
      ask(
          member,
          request,
          reply -> {
            replies.put(member, reply);
            if (replies.size() == voters.size()) {
              onGathered(replies, next);
            }
          });
    }
  }

  private void ask(int member, Request request, Consumer<Reply> onControl) {
    Peer.ReplyHandler onReply =
        (reply, payload) -> {
          payload.release();
          context.toControl(() -> onControl.accept(reply));
        };
    if (member == view.member()) {
      new OwnReads(context, key.set()).ask(request, onReply);
    } else {
      context
          .peers()
          .daemon(view.address(member), view.config().member(member).daemon())
          .call(request, context.options().callTimeoutNs(), onReply);
    }
  }

  private void onGathered(
      Map<Integer, Reply> replies, Consumer<Map<Integer, CastBallotReply>> next) {
    Map<Integer, CastBallotReply> ballots = new TreeMap<>();
    for (Map.Entry<Integer, Reply> each : replies.entrySet()) {
      ErrorCode code = Replies.code(each.getValue());
      if (code.isOk()) {
        ballots.put(each.getKey(), each.getValue().getBallot());
      } else if (code != ErrorCode.CORRUPT && code != ErrorCode.IO_ERROR) {
        fail("the daemon at " + view.address(each.getKey()) + " answers " + code);
        return;
      }
    }
    next.accept(ballots);
  }

  private void fail(String cause) {
    then.accept(
        Optional.of("object " + key + " cannot be checked against its other copies: " + cause));
  }
}
