package io.lockstep.fs.snapshots;

import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.replication.segments.PieceReader;
import io.lockstep.replication.segments.SegmentMap;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.LocateObjects;
import io.lockstep.wire.message.LocateObjectsReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.message.SegmentsReply;
import java.nio.ByteBuffer;

/** Reads the pieces of a large file of a snapshot, each like a file of its own (P26). Immutable. */
record SnapshotPieces(MasterCalls master, Contents contents, int slot, long file, SnapshotFile head)
    implements PieceReader.Source {
  PieceReader reader(Attributes whole) {
    return new PieceReader(whole.getLayout(), whole.getSize(), new SegmentMap(this::find), this);
  }

  private SegmentsReply find(long offset) throws Outcome {
    return ask(Request.newBuilder()
            .setFindSegments(FindSegments.newBuilder().setInode(file).setOffset(offset)))
        .getSegments();
  }

  @Override
  public int read(Segment piece, long offset, ByteBuffer target) throws Outcome {
    return open(piece).read(offset, target);
  }

  @Override
  public long seek(Segment piece, long offset, boolean hole) throws Outcome {
    master.threads().waits().onProgress();
    return open(piece).seek(offset, hole);
  }

  private SnapshotFile open(Segment piece) throws Outcome {
    if (piece.getOffset() == 0) {
      return head;
    }
    LocateObjects locate = LocateObjects.newBuilder().addInodes(piece.getInode()).build();
    SnapshotFile.Place place =
        () -> {
          LocateObjectsReply now =
              ask(Request.newBuilder().setLocateObjects(locate)).getLocateObjects();
          return new SnapshotFile.Location(now.getObjects(0), now.getEpoch());
        };
    Attributes.Builder own =
        Attributes.newBuilder().setSet(piece.getSet()).setSize(piece.getSize());
    return new SnapshotFile(
        place,
        contents,
        piece.getInode(),
        AttributesReply.newBuilder().setAttributes(own).setObject(place.now().object()).build());
  }

  private Reply ask(Request.Builder request) throws Outcome {
    return master.ask(request.setSnapshot(slot).build());
  }
}
