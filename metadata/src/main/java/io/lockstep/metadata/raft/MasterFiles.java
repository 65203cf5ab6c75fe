package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Shell;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.metadata.store.MasterDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;

/**
 * Renews the files {@code identity} and {@code masters} of a master that does not run. Either
 * follows from the other one and Ratis' list of masters. Immutable.
 */
public final class MasterFiles {
  private MasterFiles() {}

  /** Returns whether the identity was lost, and is back. */
  public static boolean maybeRenewIdentity(Path data) throws IOException {
    if (!MasterDirectory.hasLostIdentity(data)) {
      return false;
    }
    for (Path group : DurableFiles.list(data.resolve("raft"))) {
      Set<String> names = masters(new RaftSeals(group.resolve("current"))).keySet();
      names.removeAll(MasterDirectory.others(data).keySet());
      if (names.size() == 1) {
        long cluster =
            UUID.fromString(String.valueOf(group.getFileName())).getLeastSignificantBits();
        MasterDirectory.renewIdentity(data, cluster, names.iterator().next());
        return true;
      }
    }
    throw new IOException(
        "file "
            + data.resolve("identity")
            + " is damaged or lost, and the other files do not name this master;"
            + " if other masters run, move "
            + data
            + " away and start this one again; otherwise restore a backup");
  }

  /** Also ends a {@link MasterDirectory#beginAnew} that a crash has interrupted. */
  public static void renew(Path data) throws IOException {
    refuseNewerFormat(data);
    maybeRenewIdentity(data);
    if (new DamageNotes(data).pending().isPresent()) {
      MasterDirectory.finishBeginAnew(data);
    }
    if (MasterDirectory.clusterOf(data) == 0) {
      return;
    }
    try (MasterDirectory directory = MasterDirectory.open(data, 0, "")) {
      Map<String, String> others = masters(RaftSeals.of(data, directory.cluster()));
      others.remove(directory.master());
      if (!others.isEmpty() && !others.equals(directory.others())) {
        directory.keepOthers(others);
      }
    }
  }

  /** Only the operator knows whether a newer version has run here. */
  private static void refuseNewerFormat(Path data) throws IOException {
    if (!MasterDirectory.hasLostIdentity(data)) {
      return;
    }
    Matcher head =
        Pattern.compile("lockstep-master ([0-9]{1,9})\n")
            .matcher(DurableFiles.textOrEmpty(data.resolve("identity")));
    if (head.lookingAt() && Integer.parseInt(head.group(1)) > FeatureLevel.HIGHEST) {
      throw new IOException(
          "data directory "
              + data
              + " has format "
              + head.group(1)
              + ": use a newer lockstep; if none has run here, its identity is damaged: lockstep master repair --data "
              + Shell.quote(data));
    }
  }

  /** Addresses by name; empty if the list is damaged. */
  private static Map<String, String> masters(RaftSeals seals) throws IOException {
    Map<String, String> all = new TreeMap<>();
    if (seals.isGroupSound()) {
      seals.group().stream()
          .map(LogEntryProto::getConfigurationEntry)
          .flatMap(group ->
              Stream.concat(group.getPeersList().stream(), group.getListenersList().stream()))
          .forEach(peer -> all.put(peer.getId().toStringUtf8(), peer.getAddress()));
    }
    return all;
  }
}
