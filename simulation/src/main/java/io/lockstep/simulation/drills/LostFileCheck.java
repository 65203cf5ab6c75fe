package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.namespace.LostNames;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.ListSetInodesReply.Row;
import io.lockstep.wire.message.LostNamesRow;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Checks which files a restore takes the names from (P54): all whose bytes are gone, and no others.
 * No program may run meanwhile. Confined to the thread of the simulation.
 */
final class LostFileCheck {
  private final Cluster cluster;
  private final MasterNodes masters;
  private final Set<Long> living;
  private Map<Long, Row> restored = Map.of();

  /** Called just before the restore. */
  LostFileCheck(Cluster cluster) {
    this.cluster = cluster;
    this.masters = cluster.masters();
    this.living = namedFiles(masters).keySet();
  }

  /** Called as soon as the restored master leads, while it has the names of the backup. */
  void onRestored() {
    restored = namedFiles(masters);
  }

  /** Called when the cluster is at rest again. */
  void verify() {
    Map<Long, Row> now = namedFiles(masters);
    int lost = 0;
    for (Map.Entry<Long, Row> each : restored.entrySet()) {
      Row file = now.get(each.getKey());
      String path = each.getValue().getPath().toStringUtf8();
      if (file == null || isIncomplete(file)) {
        Check.that(
            !living.contains(each.getKey()), "P54 %s was not deleted, but has lost its name", path);
        lost += path.endsWith("/inode-" + each.getKey()) || isIncomplete(each.getValue()) ? 0 : 1;
      } else if (each.getValue().getAttributes().getSize() > 0) {
        Check.that(hasObject(file), "P54 %s has kept its name, but its bytes are gone", path);
      }
    }
    Optional<LostNamesRow> list =
        masters.read(state -> new LostNames(state, masters.volume().getRoot()).row());
    long listed = list.map(LostNamesRow::getCount).orElse(0L);
    // The list counts as files of the volume, so a quota can cut it short.
    Check.that(
        listed >= lost || hasFileLimit(),
        "P54 %d files have lost their names, but %d are listed",
        lost,
        listed);
  }

  private boolean hasFileLimit() {
    return masters.volume().getOptions().getFilesMax() > 0
        || masters.read(state -> new Accounts(state, masters.volume().getVolume()).areKept());
  }

  /** Fails if a restore has taken one of these files, which nobody has deleted, for incomplete. */
  static void requireWhole(MasterNodes masters, Iterable<Long> inodes) {
    Map<Long, Row> files = namedFiles(masters);
    for (long inode : inodes) {
      Check.that(
          !isIncomplete(files.get(inode)), "P54 inode %d has lost its name, but no piece", inode);
    }
  }

  private static boolean isIncomplete(Row file) {
    return file.getPath().toStringUtf8().contains("/inode-" + file.getFile() + ".incomplete");
  }

  private boolean hasObject(Row file) {
    long set = file.getAttributes().getSet();
    StatObject.Builder stat = StatObject.newBuilder().setSet(set).setInode(file.getFile());
    return cluster.members(masters.config(set)).stream()
        .filter(node -> node.host().isUp())
        .anyMatch(node -> {
          CompletableFuture<Reply> answer = new CompletableFuture<>();
          cluster.ask(
              node.address(), Request.newBuilder().setStatObject(stat).build(), answer::complete);
          cluster.await("the state of an object", 60, answer::isDone);
          ObjectState object = answer.join().getObjectState();
          return object.getExists() || object.hasLabel();
        });
  }

  /** By inode, without segments. */
  private static Map<Long, Row> namedFiles(MasterNodes masters) {
    Map<Long, Row> files = new TreeMap<>();
    for (long set : masters.volume().getSetsList()) {
      ListSetInodes.Builder list = ListSetInodes.newBuilder().setSet(set).setEntriesMax(512);
      ListSetInodesReply page;
      do {
        Request request = Request.newBuilder().setListSetInodes(list).build();
        page = masters.read(state -> new Namespace().query(state, request)).getListSetInodes();
        for (Row row : page.getRowsList()) {
          list.setCursor(row.getAttributes().getInode());
          if (!row.getAttributes().getSegment() && !row.getPath().isEmpty()) {
            files.put(row.getFile(), row);
          }
        }
      } while (!page.getEnd());
    }
    return files;
  }
}
