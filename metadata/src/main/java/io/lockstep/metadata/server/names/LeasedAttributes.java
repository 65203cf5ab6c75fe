package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.server.Master;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.wire.message.Attributes;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads the attributes that go to a session with a new lease. Immutable. */
record LeasedAttributes(HeldSizes sizes, QueryThreads threads) {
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
      if (file == null
          || (file.hasLayout()
              && !tailKnown
              && isBeingRestored(new Catalogue(state), file.getVolume()))) {
        asked.fail(file == null ? ErrorCode.STALE_HANDLE : ErrorCode.SET_CLOSED);
        return;
      }
      covering =
          asked.exclusive && !file.getSegment() ? namespace.covering(state, asked.inode) : Set.of();
    }
    if (file.hasLayout() && !tailKnown) {
      awaitTail(asked, sizes.heldTail(asked.session, file));
    } else {
      sizes
          .lockd()
          .recallEntries(
              asked.session,
              covering,
              // A reader changes nothing, and so waits for no earlier change of the file.
              asked.exclusive ? EntryChanges.ofAttributes(file) : null,
              WAIT_NS,
              code -> asked.then.accept(new Master.Inode(code, file)));
    }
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

  /** Any such set may have segments that the map lacks, and that would read as holes. */
  private static boolean isBeingRestored(Catalogue catalogue, long volume) {
    return catalogue.volume(volume).getSetsList().stream()
        .map(catalogue::set)
        .anyMatch(set -> set.getConfig().getReopenedEpoch() < set.getRestoredEpoch());
  }
}
