package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import io.lockstep.wire.posix.AccountIds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Counts the blocks that the files of the volume have on the storage daemons, and requires that the
 * volume's charge and each account equal that count (P50). The cluster must be at rest, and no file
 * may have extended attributes.
 *
 * <p>A simulated disk does not tell its holes, but a mount knows those that it has made. So a file
 * that was written since the last restore keeps the count of its writer. Confined to the thread of
 * the simulation.
 */
final class AccountRecount {
  private static final long END_SECONDS = 240;

  private final Cluster cluster;
  private final MasterNodes masters;
  private final long volume;
  private final Map<Long, Long> byAccount = new TreeMap<>();

  /** The files that the master counts wrongly, for the message. */
  private final List<String> suspects = new ArrayList<>();

  /** The tokens of lower terms are from before the last restore. */
  private final long firstTerm;

  private long totalBytes;

  AccountRecount(Cluster cluster) {
    this.cluster = cluster;
    this.masters = cluster.masters();
    this.volume = masters.volume().getVolume();
    long restoredNs = masters.read(Lineage::of).getRestoredNs();
    this.firstTerm = new Restoring(restoredNs, restoredNs).raised(0);
  }

  void check() {
    cluster.await(
        "the accounts to be counted",
        END_SECONDS,
        () -> !masters.read(state -> new Accounts(state, volume).needSteps()));
    for (long id : masters.volume().getSetsList()) {
      SetConfig set = masters.config(id);
      new Convergence(cluster).files(set).forEach(row -> count(set, row));
    }
    require(
        "the volume",
        masters.read(state -> new Namespace().charged(state, volume)).bytes(),
        totalBytes);
    if (masters.read(state -> new Accounts(state, volume).areKept())) {
      masters
          .read(state -> new Accounts(state, volume).rows(0, Integer.MAX_VALUE))
          .forEach(row -> byAccount.putIfAbsent(row.getAccount(), 0L));
      byAccount.forEach(this::checkAccount);
    }
  }

  private void count(SetConfig set, ListSetInodesReply.Row row) {
    Attributes object = row.getAttributes();
    Attributes file = masters.read(state -> new Namespace().attributes(state, row.getFile()));
    if (object.getNlink() == 0 || file == null || file.getNlink() == 0) {
      return;
    }
    long logged = object.hasAllocated() ? object.getAllocated() : object.getSize();
    long bytes = logged;
    if (object.getSizeToken().getTerm() < firstTerm) {
      // Equal replicas may differ in their holes, and the master may have heard of any of them.
      List<Long> found = cluster.members(set).stream().map(node -> blocks(node, object)).toList();
      if (!found.contains(logged)) {
        bytes = found.getFirst();
        suspects.add(
            "%s (inode %d) counts %d, and has %s"
                .formatted(row.getPath().toStringUtf8(), object.getInode(), logged, found));
      }
    }
    addToAccounts(file, bytes);
  }

  private long blocks(StorageNode node, Attributes object) {
    StatObject.Builder stat =
        StatObject.newBuilder().setSet(object.getSet()).setInode(object.getInode());
    Reply reply =
        Orders.ask(cluster, node.address(), Request.newBuilder().setStatObject(stat).build());
    Check.that(
        Replies.isOk(reply),
        "%s cannot count inode %d: %s",
        node.address(),
        object.getInode(),
        reply.getMessage());
    return reply.getObjectState().getAllocated();
  }

  private void addToAccounts(Attributes file, long bytes) {
    totalBytes += bytes;
    AccountIds.of(file).all().forEach(account -> byAccount.merge(account, bytes, Long::sum));
  }

  private void checkAccount(long account, long bytes) {
    AccountRow row = masters.read(state -> new Accounts(state, volume).row(account));
    // A tag outlasts the limit of its directory, and then means nothing.
    if (!AccountIds.Kind.DIRECTORY.has(account) || row.getDirectory() != 0) {
      require(AccountIds.kind(account) + " " + AccountIds.number(account), row.getBytes(), bytes);
    }
  }

  private void require(String who, long chargedBytes, long foundBytes) {
    Check.that(
        chargedBytes == foundBytes,
        "P50 after a restore, %s is charged %d bytes, and a recount finds %d: %s",
        who,
        chargedBytes,
        foundBytes,
        suspects);
  }
}
