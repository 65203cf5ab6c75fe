package io.lockstep.simulation.invariants;

import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.server.sets.OrphanMarks;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeases;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubRow;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks the cluster at rest: after all mounts have unmounted, no lease and no mark is left, and
 * all replicas have the same bytes, and the master has their size. Confined to the thread of the
 * simulation.
 */
public final class Convergence {
  /** A lost call times out and fails its member, which may then wait for a minute. */
  private static final long REST_SECONDS = 120;

  private static final String MARK_LEFT = "mark left on ";
  private static final int BLOCKS = 4096;
  private static final int PAGE = 1000;
  private static final long SCRUB_POLL_NS = 100_000_000;

  private final Cluster cluster;
  private final List<String> problems = new ArrayList<>();

  public Convergence(Cluster cluster) {
    this.cluster = cluster;
  }

  public List<String> problems() {
    for (MountNode mount : cluster.mounts()) {
      mount.fibers().start(mount.host(), "unmount", mount::unmount);
    }
    cluster.await(
        "all mounts to end",
        REST_SECONDS,
        () -> cluster.mounts().stream().noneMatch(mount -> mount.host().isUp()));
    long[] left = {-1};
    cluster.await(
        "the last mark and lease to go",
        REST_SECONDS,
        () -> {
          if (left[0] < 0 || cluster.time().nowNs() - left[0] > 1_000_000_000L) {
            left[0] = cluster.time().nowNs();
            problems.clear();
            return look();
          }
          return false;
        });
    if (mayHaveOrphanMarks()) {
      cluster
          .time()
          .runUntil(
              cluster.time().nowNs() + 2 * OrphanMarks.PAUSE_NS + REST_SECONDS * 1_000_000_000L);
      problems.clear();
      look();
    }
    return problems;
  }

  /**
   * Only a crash or a lost session may leave them, or an unmount that has waited for a lost message
   * in vain. And only on equal copies: settling them would hide a difference.
   */
  private boolean mayHaveOrphanMarks() {
    boolean crashed =
        cluster.mounts().stream().anyMatch(MountNode::hasLostASession)
            || cluster.storages().stream()
                .map(StorageNode::daemon)
                .anyMatch(daemon -> daemon == null || daemon.incarnation() > 1);
    return (crashed || cluster.network().count("lost") > 0)
        && !problems.isEmpty()
        && problems.stream().allMatch(it -> it.startsWith(MARK_LEFT));
  }

  /** Scrubs all replicas. Unless a bit has flipped, no daemon may have found a wrong checksum. */
  public List<String> wrongChecksums() {
    List<String> wrong = new ArrayList<>();
    for (StorageNode node : cluster.storages()) {
      if (node.isDiskMissing()) {
        continue;
      }
      // A block that the disk could not read for a while has counted as wrong, too.
      Map<Long, Long> excused = new HashMap<>();
      if (node.disk().hasRefusedFiles()) {
        scrub(node, false).forEach(row -> excused.put(row.getSet(), row.getWrongBlocks()));
      }
      if (excused.values().stream().anyMatch(blocks -> blocks > 0)) {
        cluster.time().withdraw("earlier wrong checksums of a disk that has refused reads");
      }
      for (ScrubRow row : scrub(node)) {
        if (row.getWrongBlocks() > excused.getOrDefault(row.getSet(), 0L)
            || row.getLostBlocks() > 0
            || (row.getPostponedBlocks() > 0 && !awaitDeletionIfLeft(node, row.getSet()))) {
          wrong.add("wrong checksums on " + node.host().name() + ": " + row);
        }
      }
    }
    return wrong;
  }

  /**
   * A daemon that has left a set repairs nothing of it, and keeps its replica until the leader gets
   * round to it (P23). Returns whether the daemon has left, and the replica is gone in time.
   */
  private boolean awaitDeletionIfLeft(StorageNode node, long set) {
    if (cluster.masters().configs().stream()
        .anyMatch(config -> config.set() == set && config.memberOn(node.id()) != null)) {
      return false;
    }
    long endNs = cluster.time().nowNs() + REST_SECONDS * 1_000_000_000L;
    while (cluster.time().nowNs() < endNs) {
      if (scrub(node, false).stream().noneMatch(row -> row.getSet() == set)) {
        return true;
      }
    }
    return false;
  }

  /** Scrubs all replicas of a daemon, and returns the results. */
  public List<ScrubRow> scrub(StorageNode node) {
    scrub(node, true);
    awaitScrubs(node);
    return scrub(node, false);
  }

  /** Waits until no scrub runs on a daemon. */
  public void awaitScrubs(StorageNode node) {
    cluster.await(
        "a scrub to end",
        REST_SECONDS,
        () -> scrub(node, false).stream().noneMatch(ScrubRow::getRunning));
  }

  private List<ScrubRow> scrub(StorageNode node, boolean start) {
    cluster.time().runUntil(cluster.time().nowNs() + SCRUB_POLL_NS);
    Request scrub =
        Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(start)).build();
    return ask(node.address(), scrub).getScrubReplicas().getRowsList();
  }

  private long restEndNs = Long.MAX_VALUE;

  /** Returns whether the verdict is final. Compares the bytes last, because that costs most. */
  private boolean look() {
    restEndNs =
        restEndNs == Long.MAX_VALUE
            ? cluster.time().nowNs() + (REST_SECONDS - 10) * 1_000_000_000L
            : restEndNs;
    leases();
    for (SetConfig set : cluster.masters().configs()) {
      marks(set);
      List<ListSetInodesReply.Row> files = files(set);
      cluster.members(set).forEach(node -> sizes(files, node, objects(set, node)));
    }
    boolean isLast = cluster.time().nowNs() > restEndNs;
    if (problems.isEmpty() || isLast) {
      cluster.masters().configs().forEach(this::bytes);
    }
    return problems.isEmpty() || isLast;
  }

  private void leases() {
    Request list = Request.newBuilder().setListLeases(ListLeases.getDefaultInstance()).build();
    for (LeaseRow row :
        ask(cluster.masters().leaderAddress(), list).getListLeases().getRowsList()) {
      problems.add("lease without a holder: " + row);
    }
  }

  private void marks(SetConfig config) {
    int last = config.members().stream().mapToInt(Member::id).max().orElse(0);
    for (StorageNode node : cluster.members(config)) {
      for (int member = 0; member <= last; member++) {
        ListMarks list =
            ListMarks.newBuilder()
                .setSet(config.set())
                .setEpoch(config.epoch())
                .setForMember(member)
                .setEntriesMax(100)
                .build();
        ListMarksReply reply =
            ask(node.address(), Request.newBuilder().setListMarks(list).build()).getListMarks();
        for (ObjectState state : reply.getObjectsList()) {
          problems.add(
              MARK_LEFT + node.host().name() + ": " + state.toString().replaceAll("\\s+", " "));
        }
      }
    }
  }

  private void bytes(SetConfig config) {
    List<StorageNode> members = cluster.members(config);
    Map<String, String> first = new TreeMap<>();
    for (StorageNode node : members) {

      Map<String, String> found = new TreeMap<>();
      for (ObjectState state : objects(config, node)) {
        HashObject hash =
            HashObject.newBuilder()
                .setSet(config.set())
                .setInode(state.getInode())
                .setBlocks(BLOCKS)
                .build();
        Reply hashed = ask(node.address(), Request.newBuilder().setHashObject(hash).build());
        if (hashed.getHashObject().getSize() == 0) {
          // A seal creates an empty object on the members that it reaches. Those are not compared.
          continue;
        }
        found.put(
            Long.toHexString(state.getInode()),
            hashed.getHashObject().getSize()
                + " bytes, CRCs "
                + java.util.HexFormat.of()
                    .formatHex(hashed.getHashObject().getMixedCrcs().toByteArray()));
      }
      if (node == members.getFirst()) {
        first.putAll(found);
      } else if (!first.equals(found)) {
        problems.add(
            "replicas differ: "
                + members.getFirst().host().name()
                + " has "
                + first
                + ", "
                + node.host().name()
                + " "
                + found);
      }
    }
  }

  /** The files and segments that the master has in a set. */
  public List<ListSetInodesReply.Row> files(SetConfig config) {
    List<ListSetInodesReply.Row> files = new ArrayList<>();
    ListSetInodes.Builder list =
        ListSetInodes.newBuilder().setSet(config.set()).setEntriesMax(PAGE);
    while (true) {
      Request request = Request.newBuilder().setListSetInodes(list).build();
      ListSetInodesReply page = ask(cluster.masters().leaderAddress(), request).getListSetInodes();
      files.addAll(page.getRowsList());
      if (page.getEnd() || page.getRowsCount() == 0) {
        return files;
      }
      list.setCursor(files.getLast().getAttributes().getInode());
    }
  }

  private List<ObjectState> objects(SetConfig config, StorageNode node) {
    List<ObjectState> objects = new ArrayList<>();
    ListObjects.Builder list = ListObjects.newBuilder().setSet(config.set()).setEntriesMax(PAGE);
    while (true) {
      ListMarksReply page =
          ask(node.address(), Request.newBuilder().setListObjects(list).build()).getListMarks();
      objects.addAll(page.getObjectsList());
      if (page.getEnd() || page.getObjectsCount() == 0) {
        return objects;
      }
      list.setCursor(objects.getLast().getInode());
    }
  }

  /** An object that was never made counts as empty. That of a removed file may be gone already. */
  private void sizes(
      List<ListSetInodesReply.Row> files, StorageNode node, List<ObjectState> objects) {
    Map<Long, Long> lengths = new TreeMap<>();
    objects.forEach(object -> lengths.put(object.getInode(), object.getSize()));
    for (ListSetInodesReply.Row row : files) {
      Attributes file = row.getAttributes();
      long length = lengths.getOrDefault(file.getInode(), 0L);
      if (file.getSegment() && file.getNlink() > 0 && row.getFile() == file.getInode()) {
        problems.add("segment " + file.getInode() + " has no file, and nothing will delete it");
      }
      if (file.getNlink() > 0 && file.getSize() != length) {
        problems.add(
            String.format(
                Locale.ROOT,
                "sizes differ: %s (inode %d) has %d bytes at the master, and %d on %s",
                row.getPath().toStringUtf8(),
                file.getInode(),
                file.getSize(),
                length,
                node.host().name()));
      }
    }
  }

  private Reply ask(String address, Request request) {
    Reply[] answer = new Reply[1];
    cluster.ask(address, request, reply -> answer[0] = reply);
    while (answer[0] == null && cluster.time().step()) {}
    if (!Replies.isOk(answer[0])) {
      problems.add(address + " answers " + answer[0].getMessage() + " to " + request);
    }
    return answer[0];
  }
}
