package io.lockstep.storage.server.objects;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.BlockState;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.CastBallot;
import io.lockstep.wire.message.CastBallotReply;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Tells a vote what this member has in a range (P37). Confined to one disk agent once it is
 * submitted.
 */
public final class BallotRead extends RequestOperation {

  /** They travel in the header of the answer. */
  public static final int SENT_BLOCKS_MAX = 64;

  private static final int BLOCK = Limits.BLOCK_BYTES;

  private final CastBallot request;
  private Token newest = Token.NONE;

  public BallotRead(Call call, CastBallot request) {
    super(call);
    this.request = request;
  }

  @Override
  public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    checkRange();
    checkDeadline(agent);
    replica().checkReader(request.getEpoch());
    StoredObject object = object(agent, request.getInode());
    newest = object.marks().newest();
    return !awaitsBytes(agent, object, request.getOffset(), (long) request.getBlocks() * BLOCK);
  }

  /** All changes of older tokens are executed by now. */
  @Override
  public void onCommitted(DiskAgent agent) throws IOException, Outcome {
    StoredObject object = object(agent, request.getInode());
    // A half settled copy does vote: it is a mix of copies that each have all synced bytes.
    if (object.marks().copy().isUntrusted()
        || object.isLost()
        || object.isDamaged()
        || object.marks().tombstone()) {
      throw new Outcome(ErrorCode.CORRUPT, "object " + object.key() + " may lack synced bytes");
    }
    CastBallotReply.Builder ballot =
        CastBallotReply.newBuilder()
            .setSize(object.sizeBytes())
            .setHalf(object.marks().healing())
            .setNewestToken(Convert.message(newest));
    if (request.getWithBytes()) {
      long end =
          Math.min(object.sizeBytes(), request.getOffset() + (long) request.getBlocks() * BLOCK);
      for (long at = request.getOffset(); at < end; at += BLOCK) {
        ballot.addBlocks(block(object, at));
      }
    } else {
      ballot.setHashes(
          ByteString.copyFrom(
              object
                  .audit()
                  .hashesOnDisk(request.getOffset(), request.getBlocks(), ballot::addSums)
                  .mixed()));
    }
    reply(Reply.newBuilder().setBallot(ballot).build());
  }

  private static CastBallotReply.Block.Builder block(StoredObject object, long offset)
      throws IOException, Outcome {
    CastBallotReply.Block.Builder block = CastBallotReply.Block.newBuilder();
    if (object.blockState(offset / BLOCK, /* waits= */ true) == BlockState.UNREADABLE) {
      return block.setUnreadable(true);
    }
    byte[] bytes = object.audit().uncheckedBlock(offset);
    return block
        .setBytes(ByteString.copyFrom(bytes))
        .setProven(new UnverifiedBlocks(object).provenBytes(offset, ByteBuffer.wrap(bytes)));
  }

  private void checkRange() throws Outcome {
    long offset = request.getOffset();
    int blocksMax = request.getWithBytes() ? SENT_BLOCKS_MAX : Reads.HASH_BLOCKS_MAX;
    if (offset < 0
        || offset > Limits.FILE_BYTES_MAX
        || offset % BLOCK != 0
        || Integer.compareUnsigned(request.getBlocks(), blocksMax) > 0) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST,
          "a ballot on " + request.getBlocks() + " blocks at offset " + offset);
    }
  }
}
