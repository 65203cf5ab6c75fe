package io.lockstep.storage.server.objects;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkedRegions;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.BlockHashes;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.HashObjectReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SealObject;
import io.lockstep.wire.message.SeekObject;
import io.lockstep.wire.message.SeekObjectReply;
import io.lockstep.wire.message.StatObject;
import java.io.IOException;
import java.util.List;

/** Operations that read or seal an object, for clients, members and the master. Immutable. */
public final class Reads {
  /** Limit of blocks in one HashObject: 16 MiB. */
  static final int HASH_BLOCKS_MAX = 4096;

  private Reads() {}

  /** Reads bytes for a client. */
  public static DiskOperation read(Call call, ReadObject request, DoubtedReads votes) {
    return new ObjectRead(call, request, votes);
  }

  /** Finds the next data or hole for a client. The rules of a read apply. */
  public static DiskOperation seek(Call call, SeekObject request) {
    return new ClientRead(call, request.getContext()) {
      @Override
      void answer(DiskAgent agent, StoredObject object) throws Outcome {
        ClientRead.checkRead(request.getOffset(), 0);
        Reply counted = counted(object, request.getContext(), /* quickly= */ false);
        if (counted.hasOccupiedBytes()) {
          reply(counted);
          return;
        }
        long found = object.seek(request.getOffset(), request.getHole());
        SeekObjectReply.Builder body = SeekObjectReply.newBuilder();
        if (found >= 0) {
          body.setOffset(found);
        }
        reply(Reply.newBuilder().setSeekObject(body).build());
      }
    };
  }

  /** Reads bytes for heal and settling, and says whether they are dirty. */
  public static DiskOperation pull(Call call, PullObject request) {
    return new RequestOperation(call) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        checkDeadline(agent);
        ClientRead.checkRead(request.getOffset(), request.getLength());
        StoredObject object = object(agent, request.getInode());
        if (awaitsBytes(agent, object, request.getOffset(), request.getLength())) {
          return false;
        }
        if (request.getUnchecked()) {
          reply(Replies.OK, Payload.of(object.audit().uncheckedBlock(request.getOffset())));
          return false;
        }
        checkSource(agent, object);
        ObjectState.Builder state = markOver(object, request.getOffset(), request.getLength());
        if (request.getTellsHole()) {
          long data = object.seek(request.getOffset(), /* hole= */ false);
          state.setHoleEnd(data < 0 ? object.sizeBytes() : data);
        }
        reply(
            Reply.newBuilder().setObjectState(state).build(),
            object.read(request.getOffset(), request.getLength()));
        return false;
      }
    };
  }

  /** A state with only the dirty mark, if that covers any of these bytes (I13). */
  private static ObjectState.Builder markOver(StoredObject object, long offset, long length) {
    long from = Math.min(offset, Limits.FILE_BYTES_MAX);
    Regions unsettled =
        Regions.of(from, from + length).narrowedTo(object.marks().regions().unsettled());
    return Replica.state(unsettled.isEmpty() ? null : object.marks().dirty());
  }

  /** Returns an object's state. CORRUPT if damaged, so that no member heals from it (P15). */
  public static DiskOperation stat(Call call, StatObject request) {
    return new RequestOperation(call) {
      private Reply found = Reply.getDefaultInstance();

      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        StoredObject object = object(agent, request.getInode());
        checkSource(agent, object);
        if (request.getSettling() && replica().misses(object)) {
          reply(state(object));
          return false;
        }
        if (object.failure() != null) {
          throw new Outcome(ErrorCode.IO_ERROR, "stopped: " + object.failure());
        }
        object.refresh();
        boolean halfRepaired = object.marks().healing() && !request.getSettling();
        if (object.isDamaged() || halfRepaired) {
          throw new Outcome(
              ErrorCode.CORRUPT,
              "object "
                  + object.key()
                  + " is damaged or half repaired: its record says "
                  + object.marks().size()
                  + " bytes, the disk "
                  + object.sizeBytes());
        }
        Reply.Builder reply = state(object).toBuilder();
        ObjectState.Builder state =
            reply.getObjectStateBuilder().setStamp(object.repair().stamp(agent.nowNs()));
        state.setDiskFull(request.getSettling() && agent.space().isFull(agent.nowNs()));
        state.setDoubted(!new UnverifiedBlocks(object).within(Range.ALL).isEmpty());
        Regions reserved = object.reservation().regions();
        if (!reserved.isEmpty()) {
          state
              .setReservedRegions(ByteString.copyFrom(reserved.encode()))
              .setReservedOnDisk(object.reservation().holds(reserved.ranges()));
        }
        MarkedRegions regions = object.marks().regions();
        state
            .setUnsettledRegions(ByteString.copyFrom(regions.unsettled().encode()))
            .setMissedRegions(ByteString.copyFrom(regions.missed().encode()));
        found = reply.build();
        return true;
      }

      /** This batch may have made the copy whole, and the caller may give up its own (I14). */
      @Override
      public void onCommitted(DiskAgent agent) {
        reply(found);
      }
    };
  }

  public static DiskOperation hash(Call call, HashObject request, DoubtedReads votes) {
    return new RequestOperation(call) {
      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        checkDeadline(agent);
        if (request.getOffset() < 0 || request.getOffset() % Limits.BLOCK_BYTES != 0) {
          throw new Outcome(
              ErrorCode.BAD_REQUEST, "offset " + request.getOffset() + " is in a block");
        }
        StoredObject object = object(agent, request.getInode());
        checkSource(agent, object);
        int blocks = Math.clamp(request.getBlocks(), 0, HASH_BLOCKS_MAX);
        long length = (long) blocks * Limits.BLOCK_BYTES;
        if ((request.getVerified() && votes.holds(this, object, request.getOffset(), length))
            || awaitsBytes(agent, object, request.getOffset(), length)) {
          return false;
        }
        object.refresh();
        BlockHashes hashes =
            request.getVerified() && agent.healRules().verifiesSource()
                ? sourceHashes(agent, object, request.getOffset(), blocks)
                : object.audit().hashesOnDisk(request.getOffset(), blocks);
        long end = Math.min(request.getOffset(), object.sizeBytes()) + length;
        long holeEnd = request.getTellsHole() ? object.audit().holeEnd(end) : 0;
        reply(
            Reply.newBuilder()
                .setHashObject(
                    HashObjectReply.newBuilder()
                        .setSize(object.sizeBytes())
                        .setCrcs(ByteString.copyFrom(hashes.crcs()))
                        .setMixedCrcs(ByteString.copyFrom(hashes.mixed()))
                        .setState(markOver(object, request.getOffset(), length))
                        .setHoleEnd(holeEnd)
                        .setExists(object.exists()))
                .build());
        return false;
      }
    };
  }

  /** A restart has voided the checksums of marked regions. No repair restores those of a source. */
  private static BlockHashes sourceHashes(
      DiskAgent agent, StoredObject source, long offset, int blocks) throws Outcome {
    return source.repair().hasResidue()
            && !source.isLost()
            && agent.healRules().restoresSumsOfSource()
        ? source.audit().verifyAndLearn(offset, blocks)
        : source.audit().verifiedHashes(offset, blocks);
  }

  /** Stores a newer token as the fence, and makes the old holder's writes durable (P1). */
  public static DiskOperation seal(Call call, SealObject request) {
    return new RequestOperation(call) {
      private StoredObject object;

      @Override
      public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
        // A new run may have lost writes with its power. The master would copy from it (P3).
        Replica.View view = replica().checkWriter(request.getEpoch());
        object = object(agent, request.getInode());
        if (ObjectReset.holdsSeal(agent, replica(), object, this)) {
          return false;
        }
        Token token = Convert.token(request.getToken());
        // An absent member may have the last good copy, which a pending mark would discredit (I14).
        List<Integer> absent = object.marks().isMissing() ? List.of() : view.config().absent();
        Decision decision = agent.markRules().onSeal(object.marks(), token, absent, view.epoch());
        if (decision instanceof Decision.Refuse refuse) {
          throw new Outcome(
              refuse.code(), "object " + object.key() + " knows token " + object.marks().newest());
        }
        Decision.Admit admit = (Decision.Admit) decision;
        List<Integer> missedBy =
            request.getMissedByList().stream().filter(id -> id != view.member()).toList();
        ObjectMarks next =
            agent
                .markRules()
                .onCopyMissed(
                    agent.labelled(admit.marks(), request.getLabel()), missedBy, view.epoch());
        if (admit.persist() || !next.equals(admit.marks())) {
          agent.putMarks(replica(), object, next, batch, true);
        }
        return true;
      }

      @Override
      public void onCommitted(DiskAgent agent) {
        if (replica().misses(object)) {
          reply(state(object));
          return;
        }
        agent
            .syncs()
            .sync(
                object,
                (code, message) -> {
                  if (code.isOk()) {
                    Reply.Builder sealed = state(object).toBuilder();
                    sealed
                        .getObjectStateBuilder()
                        .setDamaged(object.isDamaged())
                        .setLost(object.marks().copy().isUntrusted())
                        .setDoubted(!new UnverifiedBlocks(object).within(Range.ALL).isEmpty())
                        .setTruncated(object.repair().wasTruncatedUnder(object.marks().dirty()))
                        .setDiskFull(agent.space().isFull(agent.nowNs()));
                    maybeTellResidue(object, sealed.getObjectStateBuilder());
                    reply(sealed.build());
                  } else {
                    onFailed(code, message);
                  }
                });
      }
    };
  }

  private static void maybeTellResidue(StoredObject object, ObjectState.Builder state) {
    if (object.repair().hasResidue()) {
      ObjectState.Residue.Builder residue = state.getResidueBuilder();
      for (Range range : object.marks().regions().unsettled().ranges()) {
        residue.addMarkedBuilder().setOffset(range.offset()).setEnd(range.end());
      }
    }
  }
}
