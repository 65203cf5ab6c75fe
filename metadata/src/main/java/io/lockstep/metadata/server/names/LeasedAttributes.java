package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.server.Master;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.metadata.catalogue.SeenNames;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.NoteWriter;
import io.lockstep.wire.message.VolumeRecord;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads the attributes that go to a session with a new lease. Immutable. */
record LeasedAttributes(HeldSizes sizes, QueryThreads threads, DelegationRecalls delegations) {
  /** How long a new lease waits for its tail, and for the directory leases that cover its file. */
  private static final long WAIT_NS = TimeUnit.SECONDS.toNanos(4);

  /** See {@link Master#readForLease}. */
  record Asked(long session, long inode, boolean exclusive, Consumer<Master.Inode> then) {
    void fail(ErrorCode code) {
      then.accept(new Master.Inode(code, null));
    }
  }

  void read(Asked asked) {
    threads.execute(asked.session, () -> read(asked, false), asked::fail);
  }

  private void read(Asked asked, boolean tailKnown) {
    Namespace namespace = sizes.namespace();
    Attributes file;
    Set<Long> covering;
    try (KvStore.Snapshot state = sizes.states().get()) {
      if (state == null) {
        asked.fail(ErrorCode.CLOSING);
        return;
      }
      file =
          asked.exclusive && namespace.isKept(state, asked.inode)
              ? null
              : namespace.attributes(state, asked.inode);
      ErrorCode refusal =
          file == null ? ErrorCode.STALE_HANDLE : afterRestore(state, file, asked.exclusive);
      if (!refusal.isOk()) {
        asked.fail(refusal);
        return;
      }
      covering = file.getSegment() ? Set.of() : namespace.covering(state, asked.inode);
      NoteWriter note =
          SeenNames.missingNote(state, asked.session, covering, asked.inode, asked.exclusive);
      if (note != null) {
        noteSeen(asked, note);
        return;
      }
    }
    if (file.hasLayout() && !tailKnown) {
      awaitTail(asked, sizes.heldTail(asked.session, file));
    } else {
      sizes
          .lockd()
          .recallEntries(
              asked.session,
              asked.exclusive ? covering : Set.of(),
              // A reader changes nothing, and so waits for no earlier change of the file.
              asked.exclusive ? EntryChanges.ofNewWriter(file) : null,
              WAIT_NS,
              code -> asked.then.accept(new Master.Inode(code, file)));
    }
  }

  private void noteSeen(Asked asked, NoteWriter note) {
    delegations.noteSeen(
        note,
        reply -> {
          if (Replies.isOk(reply)) {
            read(asked);
          } else {
            asked.fail(ErrorCode.BUSY);
          }
        });
  }

  /** Reads again in any case, because the tail may have been settled just after the first read. */
  private void awaitTail(Asked asked, @Nullable Attributes tail) {
    if (tail == null) {
      read(asked, true);
      return;
    }
    sizes.await(
        asked.session,
        tail,
        WAIT_NS,
        code -> {
          if (code.isOk()) {
            threads.execute(asked.session, () -> read(asked, true), asked::fail);
          } else {
            asked.fail(code);
          }
        });
  }

  /**
   * P31: a set that a restore has not compared yet may have segments that the map lacks. Even a
   * file without gaps may have some beyond its end, so it can only be read.
   */
  private ErrorCode afterRestore(KvReader state, Attributes file, boolean exclusive) {
    if (!file.hasLayout()) {
      return ErrorCode.OK;
    }

    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(file.getVolume());
    boolean waits =
        volume.getSetsList().stream()
            .filter(set -> set == file.getSet() || !volume.getLostSetsList().contains(set))
            .map(catalogue::set)
            .anyMatch(set -> RestorePhase.of(set).isUnderWay());
    if (waits) {
      return ErrorCode.SET_CLOSED;
    }
    boolean usable =
        MissingSets.of(volume).isEmpty()
            || (!exclusive && sizes.namespace().hasAllSegments(state, file));
    return usable && !MissingSets.lacksSize(state, file) ? ErrorCode.OK : ErrorCode.IO_ERROR;
  }
}
