package io.lockstep.simulation.cluster;

import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ReleaseLeaseItem;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.Request;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ObjLongConsumer;
import java.util.function.Predicate;

/**
 * Notes when a hard mount loses a lease under which it may have unsent work: the log ends its
 * session, or it releases the lease unclean. Only such work may arrive late (P33). Confined to the
 * thread of the simulation.
 */
public final class Lapses {
  private final SimHost host;
  private final MasterNodes masters;
  private final Map<Long, Long> releasedNs = new HashMap<>();

  /** By inode: when an operator cleared a lease that the mount has not released since. */
  private final Map<Long, Long> clearedNs = new TreeMap<>();

  /** By directory and name: the session that has last sent a queued removal. */
  private final Map<String, Long> removers = new HashMap<>();

  private ObjLongConsumer<Predicate<String>> listener = (_, _) -> {};
  private long endedSession;
  private long endedNs = -1;
  private long lastNs = -1;
  private long appliedIndex;

  Lapses(SimHost host, MasterNodes masters) {
    this.host = host;
    this.masters = masters;
  }

  /**
   * At each lapse, the listener gets a test for the names of its files in the root, and its time.
   */
  public void listen(ObjLongConsumer<Predicate<String>> told) {
    listener = told;
  }

  public boolean hasAnySince(long sinceNs) {
    return lastNs >= sinceNs;
  }

  public boolean hasLostSessionSince(long sinceNs) {
    return endedNs >= sinceNs;
  }

  public boolean hasLostLeaseSince(long inode, long sinceNs) {
    return hasLostSessionSince(sinceNs) || releasedNs.getOrDefault(inode, -1L) >= sinceNs;
  }

  /** Whether a later session than this one has sent that queued removal, which may be skipped. */
  public boolean hasRemovedLate(long directory, String name, long session) {
    return removers.getOrDefault(directory + "/" + name, session) != session;
  }

  /** Called after each event while the mount does not rely on this session. */
  void lookAt(long session) {
    if (session != endedSession && masters.appliedIndex() != appliedIndex) {
      appliedIndex = masters.appliedIndex();
      if (masters.catalogue(all -> all.session(session)) == null) {
        endedSession = session;
        endedNs = host.time().nowNs();
        host.time().note("watch", "the log has ended the session of " + host.name());
        clearedNs.forEach(this::onLapseOf);
        clearedNs.clear();
        onLapse(_ -> true, endedNs);
      }
    }
  }

  /** The lease ends now, though the mount accepts writes until it hears of that. */
  void onCleared(long inode, long atNs) {
    clearedNs.putIfAbsent(inode, atNs);
  }

  PeerDirectory watching(PeerDirectory peers) {
    return address ->
        new Peer() {
          @Override
          public long sinceBusyNs() {
            return peers.peer(address).sinceBusyNs();
          }

          @Override
          public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
            if (request.hasReleaseLease()) {
              onRelease(request.getReleaseLease().getInode(), request.getReleaseLease().getClean());
            }
            for (ReleaseLeaseItem item : request.getReleaseLeases().getLeasesList()) {
              onRelease(item.getInode(), item.getClean());
            }
            for (ApplyChanges.Change change : request.getApplyChanges().getChangesList()) {
              if (change.hasRemoveEntry()) {
                RemoveEntry removal = change.getRemoveEntry();
                removers.put(
                    removal.getParent() + "/" + removal.getName().toStringUtf8(),
                    request.getSession());
              }
            }
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          }
        };
  }

  private void onRelease(long inode, boolean clean) {
    Long sinceNs = clearedNs.remove(inode);
    if (!clean) {
      releasedNs.put(inode, host.time().nowNs());
      onLapseOf(inode, sinceNs == null ? host.time().nowNs() : sinceNs);
    }
  }

  private void onLapseOf(long inode, long sinceNs) {
    onLapse(name -> masters.inodeInRoot(name).orElse(inode) == inode, sinceNs);
  }

  private void onLapse(Predicate<String> files, long sinceNs) {
    lastNs = host.time().nowNs();
    listener.accept(files, sinceNs);
  }
}
