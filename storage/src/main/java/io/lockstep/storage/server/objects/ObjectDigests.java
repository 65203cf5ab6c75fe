package io.lockstep.storage.server.objects;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.BlockPlaces.Filled;
import io.lockstep.wire.message.DigestObject;
import io.lockstep.wire.message.DigestObjectReply;
import io.lockstep.wire.message.Reply;
import java.util.List;

/**
 * Computes the SHA-256 of each MiB of an object. It leaves out a MiB of zeros, so that holes need
 * no read, and equal files give equal answers wherever their holes are. Confined to the disk agent
 * of the object.
 */
public final class ObjectDigests extends SteppedRead {
  private static final int UNIT = Limits.DIGEST_BYTES;

  private final Source source;
  private final DigestObjectReply.Builder found = DigestObjectReply.newBuilder();
  private final Range asked;

  public ObjectDigests(DaemonContext context, Call call, DigestObject request, DoubtedReads votes) {
    super(context, call, request.getContext(), votes);
    this.source = new Source(request.getContext().getInode(), request.getSize());
    this.asked = new Range(request.getOffset(), request.getEnd());
  }

  public void start() {
    if (tryBegin(asked, source.sizeBytes())) {
      look(source, places -> onFilled(places.filled(List.of(asked))));
    }
  }

  /** A MiB in which the look has ended is read whole, so that the answer ends behind one. */
  private void onFilled(Filled filled) {
    RangeSet blocks = filled.blocks();
    long end = asked.end();
    if (filled.end() < end) {
      Range last = unitAt(filled.end() - 1);
      blocks.add(last);
      end = last.end();
    }
    digestFrom(new Range(asked.offset(), end), blocks);
  }

  private Range unitAt(long offset) {
    long from = offset - (offset - asked.offset()) % UNIT;
    return asked.narrowedTo(from, from + UNIT);
  }

  private void digestFrom(Range rest, RangeSet blocks) {
    List<Range> ahead = blocks.within(rest);
    if (ahead.isEmpty() || isSpent()) {
      found.setEnd(ahead.isEmpty() ? rest.end() : rest.offset());
      finish(Reply.newBuilder().setDigestObject(found).build());
      return;
    }
    Range unit = unitAt(ahead.getFirst().offset());
    read(
        source,
        unit,
        bytes -> {
          if (!Checksums.areZeros(bytes)) {
            found
                .addDigestsBuilder()
                .setOffset(unit.offset())
                .setSha256(ByteString.copyFrom(Checksums.sha256(bytes)));
          }
          digestFrom(new Range(unit.end(), rest.end()), blocks);
        });
  }
}
