package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.replication.pages.EarlierStores;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Scope;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.posix.InodeFlags;
import java.util.function.BooleanSupplier;

/**
 * The flags of a file under its latest lease (P28). They change only while no change of the file
 * can be accepted, so a change that they allow at that moment is never refused later. Guarded by
 * its volatile field.
 */
final class HeldFlags {
  private final HeldLayout layout;
  private final EarlierStores stores;
  private final FileWrites file;
  private volatile InodeFlags flags = InodeFlags.NONE;

  HeldFlags(HeldLayout layout, FileWrites file) {
    this.file = file;
    this.layout = layout;
    this.stores = file.pages().stores();
  }

  void take(Attributes attributes) {
    InodeFlags next = InodeFlags.of(attributes);
    if (flags.allowChange() && !next.allowChange()) {
      stores.onProtected();
    }
    flags = next;
  }

  InodeFlags get() {
    return flags;
  }

  /** An offset of -1 appends. */
  Guard forWrite(long offset, boolean mapped, boolean atEnd) {
    return new Guard(
        mapped,
        atEnd,
        () ->
            (mapped && stores.mayArrive())
                || flags.allowWrite(offset < 0 || offset >= layout.size()));
  }

  Guard forTruncation() {
    return new Guard(false, false, () -> false);
  }

  Guard forAllocation(AllocateObject what) {
    return new Guard(
        false, false, () -> flags.allowWrite(!what.getPunchHole() && !what.getZeroRange()));
  }

  /** Judges one call. As a scope, it admits what both the flags and {@link HeldLayout} do. */
  final class Guard implements Scope {
    private final boolean mapped;
    private final boolean atEnd;
    private final int forfeits = file.lease().suspension().forfeits();
    private final long losses = file.losses().soFar().count();
    private final BooleanSupplier despiteFlags;
    private volatile boolean refused;

    private Guard(boolean mapped, boolean atEnd, BooleanSupplier despiteFlags) {
      this.mapped = mapped;
      this.atEnd = atEnd;
      this.despiteFlags = despiteFlags;
    }

    @Override
    public boolean isMapped() {
      return mapped;
    }

    @Override
    public boolean isAtEnd() {
      return atEnd;
    }

    /**
     * A call that has waited through an outage must neither follow dropped bytes unnoticed, nor
     * bring a page from before the change of another mount (P33).
     */
    @Override
    public boolean isValid() {
      boolean followsLoss =
          forfeits != file.lease().suspension().forfeits()
              && losses != file.losses().soFar().count();
      return !followsLoss && (!mapped || !file.pages().lateStores().areRefused());
    }

    private boolean admits() {
      if (!flags.allowChange() && !despiteFlags.getAsBoolean()) {
        refused = true;
      }
      return !refused;
    }

    /** Under a hold that is alone. */
    void check() throws Outcome {
      if (!isValid()) {
        throw new Outcome(ErrorCode.IO_ERROR, "work on this file was lost in an outage");
      }
      InodeFlags.require(admits());
    }

    /** Returns only if the head has refused the call because it concerns other pieces. */
    void throwUnlessElsewhere(Outcome failure) throws Outcome {
      if (failure.code() != ELSEWHERE) {
        throw failure;
      }
      InodeFlags.require(!refused);
    }

    @Override
    public long place(long offset, long length, long size) {
      return admits() && (!atEnd || offset == size) ? layout.place(offset, length, size) : -1;
    }

    @Override
    public boolean mayReshape(long end, long size) {
      return admits() && layout.mayReshape(end, size);
    }
  }
}
