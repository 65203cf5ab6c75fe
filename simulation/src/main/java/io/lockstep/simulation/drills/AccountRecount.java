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
import io.lockstep.wire.Convert;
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
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Counts the blocks that the files of the volume have on the storage daemons, and requires that the
 * volume's charge and each account equal that count (P50). The cluster must be at rest, and no file
 * may have extended attributes.
 *
 * <p>A simulated disk does not tell its holes, but a mount knows those that it has made. So a file
 * that was written since the last restore keeps the count of its writer.
 *
 * <p>Bytes that were reported for a deleted file may count until the reaper has collected it. So
 * those that the backup has may still count, but a restore must add none. Confined to the thread of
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

  private final List<Attributes> deletedBefore;

  private long totalBytes;

  AccountRecount(Cluster cluster) {
    this(cluster, List.of());
  }

  /**
   * @param deletedBefore the {@link #deletedFiles} of the backup
   */
  AccountRecount(Cluster cluster, List<Attributes> deletedBefore) {
    this.deletedBefore = deletedBefore;
    this.cluster = cluster;
    this.masters = cluster.masters();
    this.volume = masters.volume().getVolume();
    long restoredNs = masters.read(Lineage::of).getRestoredNs();
    this.firstTerm = new Restoring(restoredNs, restoredNs).raised(0);
  }

  /** The files without a name that the reaper has not collected yet. */
  static List<Attributes> deletedFiles(MasterNodes masters) {
    Namespace namespace = new Namespace();
    return masters.read(state ->
        namespace.orphans(state, 0, Integer.MAX_VALUE, _ -> true).stream()
            .map(inode -> namespace.attributes(state, inode))
            .filter(Objects::nonNull)
            .toList());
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
        totalBytes,
        _ -> true);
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
      require(
          AccountIds.kind(account) + " " + AccountIds.number(account),
          row.getBytes(),
          bytes,
          file -> AccountIds.of(file).all().contains(account));
    }
  }

  private long uncollectedBytes(Predicate<Attributes> isCharged) {
    List<Long> left = deletedFiles(masters).stream().map(Attributes::getInode).toList();
    return deletedBefore.stream()
        .filter(file -> file.getVolume() == volume && left.contains(file.getInode()))
        .filter(isCharged)
        .mapToLong(Convert::allocated)
        .sum();
  }

  private void require(
      String who, long chargedBytes, long foundBytes, Predicate<Attributes> isCharged) {
    long excessMax = suspects.isEmpty() ? uncollectedBytes(isCharged) : 0;
    Check.that(
        chargedBytes >= foundBytes && chargedBytes <= foundBytes + excessMax,
        "P50 after a restore, %s is charged %d bytes, and a recount finds %d: %s",
        who,
        chargedBytes,
        foundBytes,
        suspects);
  }
}
