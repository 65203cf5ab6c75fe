package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.StoreChecks;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.OpenCheckpointReply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces the damaged or outvoted state of a master, before Ratis starts (P38). The master keeps
 * its vote, and all entries that the new state lacks.
 *
 * <p>The first choice is a checkpoint of this master that its log continues, because a copy is no
 * independent witness. Then comes another master's checkpoint. The live store is last: it has
 * failed once, and its digest may lack rows. Only after each block of the new state has been
 * checked are the other stores put aside. After a crash, the caller repeats the whole repair.
 * Confined to its caller.
 */
public final class StateRepair {
  private static final Logger LOG = LoggerFactory.getLogger(StateRepair.class);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(2);
  private static final TermIndex EMPTY = TermIndex.valueOf(0, -1);

  /** While this file exists, no store of this master is trusted, though each passes its checks. */
  private static final String OUTVOTED = "outvoted";

  private final MasterDirectory directory;
  private final Checkpoints checkpoints;
  private final LogOutline log;
  private final TermIndex newest;
  private final Set<String> obstacles = new LinkedHashSet<>();

  private StateRepair(MasterDirectory directory) throws IOException {
    this.directory = directory;
    this.checkpoints = new Checkpoints(directory.state());
    this.log = LogOutline.of(directory);
    this.newest = checkpoints.newest() == null ? EMPTY : checkpoints.newest().termIndex();
  }

  /**
   * Reads each block of the live store and the newest checkpoint. Damage is a {@link MasterDamage}.
   */
  public static void verify(MasterDirectory directory) throws IOException {
    refuseOutvoted(directory);
    Checkpoints checkpoints = new Checkpoints(directory.state());
    Optional<Path> live = checkpoints.stores().newest();
    if (live.isPresent()) {
      StoreChecks.checkAll(live.get());
    }
    if (checkpoints.newest() != null) {
      checkpoints.newest().checkAll();
    }
  }

  /**
   * Makes one attempt.
   *
   * @param others the addresses of the other masters; empty for the only master
   * @throws MasterDamage if the log has to be replaced, too
   * @throws IOException with the reason why there is no sound state yet
   */
  public static void mend(MasterDirectory directory, PeerDirectory peers, List<String> others)
      throws IOException {
    StateRepair repair = new StateRepair(directory);
    repair.refuseShortLog();
    if (repair.tryOwnLog()
        || repair.tryOthers(peers, others)
        || repair.tryStores(repair.live().stream().toList())) {
      return;
    }
    String found = String.join("; ", repair.obstacles);
    throw new IOException(
        others.isEmpty()
            ? found
                + "; there is no other master, and no sound checkpoint that the log continues; next step: move "
                + directory.path()
                + " away and restore the newest backup: lockstep metadata restore BACKUP --data "
                + Shell.quote(directory.path())
            : "no other master has given this one sound metadata yet: " + found);
  }

  static void markOutvoted(Path state) throws IOException {
    DurableFiles.replace(state.resolve(OUTVOTED), new byte[0]);
  }

  static void refuseOutvoted(MasterDirectory directory) throws MasterDamage {
    if (Files.exists(directory.state().resolve(OUTVOTED))) {
      throw MasterDamage.ofState(
          "the metadata in " + directory.state() + " differs from that of most masters", null);
    }
  }

  /**
   * Deletes a log that ends before the newest checkpoint, as a repair or an interrupted install
   * leaves it. Ratis 3.3 would keep its last file, and then fail to append the entry after the
   * checkpoint.
   */
  static void dropCoveredLog(MasterDirectory directory, @Nullable Checkpoint newest)
      throws IOException {
    NavigableMap<Long, Path> files = LogRepair.segments(directory);
    if (newest == null || files.isEmpty()) {
      return;
    }
    long nextIndex = files.lastKey() + LogRepair.entries(files.lastEntry().getValue()).size();
    // Behind damage, the log may go on.
    if (nextIndex <= newest.getIndex() && LogRepair.find(directory, false) == null) {
      for (Path file : files.values()) {
        Files.delete(file);
        DurableFiles.sync(file.getParent());
      }
    }
  }

  /** The live store is the only evidence that the log was longer. */
  private void refuseShortLog() throws IOException {
    Optional<TermIndex> executed = live().map(Checkpoint::termIndex);
    if (executed.isPresent()
        && executed.get().getIndex() > newest.getIndex()
        && log.endsBefore(executed.get())) {
      throw MasterDamage.ofLog(
          "the log in "
              + directory.raft()
              + " ends at entry "
              + log.lastIndex()
              + ", but this master has executed entry "
              + executed.get().getIndex(),
          null);
    }
  }

  /** The live store, if its last entry can be read. */
  private Optional<Checkpoint> live() throws IOException {
    Path store = checkpoints.stores().newest().orElse(null);
    try {
      return Optional.ofNullable(store == null ? null : LastEntry.of(store))
          .map(at -> new Checkpoint(store, at));
    } catch (MasterDamage e) {
      obstacles.add(e.getMessage());
      return Optional.empty();
    }
  }

  private boolean tryOthers(PeerDirectory peers, List<String> others) throws IOException {
    for (String address : others) {
      Checkpoint copy;
      try {
        copy = copyFrom(peers.peer(address));
      } catch (MasterDamage e) {
        throw e;
      } catch (IOException | Outcome e) {
        obstacles.add(address + ": " + e.getMessage());
        continue;
      }
      replaceBy(copy, "the checkpoint of the master at " + address);
      return true;
    }
    return false;
  }

  private Checkpoint copyFrom(Peer peer) throws IOException, Outcome {
    Checkpoint copy = pull(peer, Math.max(newest.getIndex(), log.firstIndex() - 1));
    if (log.continues(copy.termIndex())) {
      return copy;
    }
    if (!log.endsBefore(copy.termIndex())) {
      // The log has entries that were never committed. Below a checkpoint, no leader would replace
      // them.
      copy = pull(peer, log.lastIndex() + 1);
    }
    refuseOtherGroup(peer);
    return copy;
  }

  private Checkpoint pull(Peer peer, long minIndex) throws IOException, Outcome {
    OpenCheckpointReply pulled =
        new CheckpointPull(
                checkpoints.partial(), peer, new InstallProgress(SystemClock.INSTANCE), _ -> {})
            .run(Math.max(1, minIndex));
    directory.raiseLevel(FeatureLevel.of(pulled.getLevel()));
    return new Checkpoint(
        checkpoints.partial(), TermIndex.valueOf(pulled.getTerm(), pulled.getIndex()));
  }

  /** Ratis would never hear of a change of the masters among the entries that the copy skips. */
  private void refuseOtherGroup(Peer peer) throws IOException, Outcome {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    Map<String, Boolean> votes =
        Calls.await(peer, list, ASK_NS).getListMasters().getMastersList().stream()
            .collect(Collectors.toMap(MasterRow::getMaster, MasterRow::getVotes));
    if (!votes.equals(knownVotes())) {
      throw MasterDamage.ofLog(
          "the masters have changed since the log in " + directory.raft() + " ended", null);
    }
  }

  /** Whether each master has a vote, as Ratis has stored it. Empty during a change. */
  private Map<String, Boolean> knownVotes() throws IOException {
    Map<String, Boolean> votes = new TreeMap<>();
    RaftConfigurationProto group =
        RaftSeals.of(directory.path(), directory.cluster())
            .group()
            .orElse(LogEntryProto.getDefaultInstance())
            .getConfigurationEntry();
    if (group.getOldPeersCount() == 0) {
      group.getPeersList().forEach(master -> votes.put(master.getId().toStringUtf8(), true));
      group.getListenersList().forEach(master -> votes.put(master.getId().toStringUtf8(), false));
    }
    return votes;
  }

  private boolean tryStores(List<Checkpoint> stores) throws IOException {
    for (Checkpoint store : stores) {
      if (isUsable(store.termIndex()) && isSound(store)) {
        replaceBy(store, "its own store " + store.path());
        return true;
      }
    }
    return false;
  }

  private boolean tryOwnLog() throws IOException {
    if (tryStores(checkpoints.list())) {
      return true;
    }
    if (log.continues(EMPTY) && isUsable(EMPTY)) {
      putAsideAllBut(null, directory.newAside("the metadata was made anew from the log"));
      return true;
    }
    return false;
  }

  /** Whether this own state is trusted, and has with the log each entry that this master had. */
  private boolean isUsable(TermIndex state) {
    try {
      refuseOutvoted(directory);
    } catch (MasterDamage e) {
      obstacles.add(e.getMessage());
      return false;
    }
    return log.endsBefore(newest) ? state.equals(newest) : log.continues(state);
  }

  private boolean isSound(Checkpoint store) throws IOException {
    try {
      store.checkAll();
      return true;
    } catch (MasterDamage e) {
      obstacles.add(e.getMessage());
      return false;
    }
  }

  /** Makes a checkpoint of {@code sound}, which stays in its place until that is durable. */
  private void replaceBy(Checkpoint sound, String source) throws IOException {
    Path target = checkpoints.pathOf(sound.termIndex());
    String what = "the metadata of this master was replaced by " + source;
    Path aside = directory.newAside(what);
    if (!sound.path().equals(target)) {
      Path copy = checkpoints.temporary("repair");
      LiveStores.link(sound.path(), copy);
      DurableFiles.syncTree(copy);
      if (Files.exists(target)) {
        DurableFiles.move(target, aside.resolve(target.getFileName()));
      }
      DurableFiles.move(copy, target);
    }
    putAsideAllBut(target, aside);
    LOG.warn("{}, up to entry {}; the former one is in {}", what, sound.getIndex(), aside);
  }

  /** The files go last, so that the mark of an outvoted master outlasts its stores. */
  private void putAsideAllBut(@Nullable Path kept, Path aside) throws IOException {
    DurableFiles.deleteTree(checkpoints.partial());
    List<Path> entries = new ArrayList<>(DurableFiles.list(directory.state()));
    entries.remove(kept);
    entries.sort(Comparator.comparing(entry -> !Files.isDirectory(entry)));
    for (Path entry : entries) {
      DurableFiles.move(entry, aside.resolve(entry.getFileName()));
    }
  }
}
