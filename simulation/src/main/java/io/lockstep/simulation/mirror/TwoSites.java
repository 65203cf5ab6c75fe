package io.lockstep.simulation.mirror;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.simulation.cluster.MirrorNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.work.Application;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.PairRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Plays the operator of a source and its mirror, and judges each pair against what a mount shows of
 * the source (P51). The two volumes are in one cluster, so that its faults hit both, or in two, so
 * that one can go back in time alone. Confined to the thread of the simulation.
 */
public final class TwoSites {
  /** Work of a program on a mount. */
  public interface Program {
    void run(Vfs vfs) throws Outcome;
  }

  private static final long SECOND_NS = 1_000_000_000L;
  private static final long WAIT_SECONDS = 400;
  private static final long TRIES_MAX = 100;

  /** Only orders cause rounds. */
  private static final long EVERY_SECONDS = TimeUnit.DAYS.toSeconds(300);

  /** Has the first source. All waits go by its clock, which is also that of the other one. */
  private final Cluster cluster;

  private final Random random;

  /** By the name of the volume. */
  private final Map<String, Cluster> clusters;

  private final Map<Cluster, MountNode> mounts = new HashMap<>();
  private final List<MirrorNode> services = new ArrayList<>();

  /** By the id of the pair. */
  private final Map<Long, WholeImage> images = new HashMap<>();

  /** The copies whose originals the source has lost, by name. */
  private final Map<String, WholeImage> spared = new TreeMap<>();

  private MountNode mount;
  private String source = "site-a";
  private String mirror = "site-b";
  private long checkpointNs = 10 * SECOND_NS;
  private MirrorRow row = MirrorRow.getDefaultInstance();
  private long rowIndex = -1;
  private boolean mayResync = true;

  /** Makes both volumes in a cluster that has started. */
  public TwoSites(Cluster cluster, Random random, int replicas, long segmentBytes) {
    this(cluster, cluster, random, replicas, segmentBytes);
  }

  /** The same with the mirror's volume in a second cluster. */
  public TwoSites(Cluster cluster, Cluster second, Random random, int replicas, long segmentBytes) {
    this.cluster = cluster;
    this.random = random;
    this.clusters = Map.of(source, cluster, mirror, second);
    for (String name : List.of(source, mirror)) {
      mounts.computeIfAbsent(at(name), each -> each.newMount("user"));
      CreateVolume.Builder create =
          CreateVolume.newBuilder().setName(name).setReplicas(replicas).setRequestId(newId());
      create.getOptionsBuilder().setAcl(true);
      if (segmentBytes > 0) {
        // The pieces of the two sites end at different offsets.
        create
            .getOptionsBuilder()
            .setSegmentBytes(name.equals(source) ? segmentBytes : 2 * segmentBytes);
      }
      command(name, Request.newBuilder().setCreateVolume(create));
    }
    services.add(cluster.newMirrorService("mirror1"));
    services.add(cluster.newMirrorService("mirror2"));
    cluster.time().watch(this::afterEvent);
  }

  /** A resync would hide the mistakes of a round. */
  private void afterEvent() {
    Check.that(
        mayResync || !row().getRecord().getRound().getResync(),
        "P51 a round has lost its way: %s",
        row.getRecord().getReport().getError());
  }

  public String source() {
    return source;
  }

  public String mirror() {
    return mirror;
  }

  /** The cluster that has this volume. */
  public Cluster at(String volume) {
    return clusters.get(volume);
  }

  /** The first one is started with the mirror. The second one stands by if a test starts it. */
  public MirrorNode service(int index) {
    return services.get(index);
  }

  private MirrorNode.Site site(String volume) {
    return new MirrorNode.Site(at(volume).network(), at(volume).masters(), volume);
  }

  void stopServices() {
    services.forEach(service -> service.host().crash());
  }

  /** For the services that start from now on. */
  public void checkpointNs(long intervalNs) {
    checkpointNs = intervalNs;
  }

  public void start(MirrorNode service) {
    if (!service.host().isUp()) {
      service.start(site(mirror), site(source), checkpointNs);
    }
  }

  /** Until the next pair is judged. */
  public void allowResync() {
    mayResync = true;
  }

  /** As the log has it, with the positions. */
  public MirrorRow row() {
    MasterNodes masters = at(mirror).masters();
    if (rowIndex != masters.appliedIndex()) {
      rowIndex = masters.appliedIndex();
      row = masters.read(state -> new MirrorRows(state, 0).withPositions(volume(mirror)));
    }
    return row;
  }

  private VolumeRecord volume(String name) {
    return at(name).masters().catalogue(all -> all.volume(name));
  }

  public List<SnapshotRecord> snapshots(String name) {
    long id = volume(name).getVolume();
    return at(name).masters().catalogue(all -> all.snapshots(id)).getSnapshotsList().stream()
        .filter(each -> each.getState() == SnapshotRecord.State.READY)
        .toList();
  }

  // ---- programs

  /** Mounts a volume, and starts a program. The mount ends with it. */
  public void begin(String volume, Program program) {
    mount = mounts.get(at(volume));
    mount.start(volume);
    cluster.await("a mount of " + volume, WAIT_SECONDS, mount::isMounted);
    Runnable body =
        () -> {
          try {
            program.run(mount.vfs());
          } catch (Outcome e) {
            throw new AssertionError("a call on " + volume + " has failed: " + e.getMessage(), e);
          }
          mount.unmount();
        };
    cluster.fibers().start(mount.host(), "program", body);
  }

  public void awaitProgram() {
    cluster.await("the program to end", WAIT_SECONDS, () -> !mount.host().isUp());
  }

  public void run(String volume, Program program) {
    begin(volume, program);
    awaitProgram();
  }

  /** So many random changes. */
  public Program churn(int count) {
    return vfs -> new TreeChurn(vfs, random).change(count);
  }

  /** Of the live tree if the snapshot's name is empty. */
  public WholeImage image(String volume, String snapshot) {
    WholeImage[] image = {null};
    mounts.get(at(volume)).readOnly(true);
    run(volume, vfs -> image[0] = WholeImage.read(vfs, top(vfs, snapshot)));
    mount.readOnly(false);
    return image[0];
  }

  private static long top(Vfs vfs, String snapshot) throws Outcome {
    long root = vfs.options().root();
    if (snapshot.isEmpty()) {
      return root;
    }
    long all = vfs.lookup(root, Application.bytes(".snapshots")).getInode();
    return vfs.lookup(all, Application.bytes(snapshot)).getInode();
  }

  // ---- commands

  private long newId() {
    return random.nextLong() | 1;
  }

  /** Repeats a request to the source's cluster until it succeeds. */
  public void command(Request.Builder request) {
    command(source, request);
  }

  void command(String volume, Request.Builder request) {
    Cluster site = at(volume);
    Reply[] reply = {null};
    for (int tries = 0; tries < TRIES_MAX; tries++) {
      cluster.await("a leader", WAIT_SECONDS, site.masters()::isLeading);
      reply[0] = null;
      site.ask(
          site.masters().leaderAddress(), request.build(), 30 * SECOND_NS, it -> reply[0] = it);
      cluster.await("an answer", WAIT_SECONDS, () -> reply[0] != null);
      if (Replies.isOk(reply[0])) {
        return;
      }
      cluster.time().runUntil(cluster.time().nowNs() + SECOND_NS);
    }
    throw new AssertionError(request.getBodyCase() + " is refused: " + reply[0].getMessage());
  }

  private void change(String volume, ChangeMirror.Builder change) {
    command(
        volume,
        Request.newBuilder().setChangeMirror(change.setVolume(volume).setRequestId(newId())));
  }

  private void awaitState(MirrorRecord.State wanted) {
    cluster.await(mirror + " to be " + wanted, 600, () -> row().getRecord().getState() == wanted);
  }

  /**
   * @param bytesPerSecond 0 = no limit
   */
  public void follow(long bytesPerSecond) {
    ChangeMirror.Builder change = ChangeMirror.newBuilder();
    change
        .getFollowBuilder()
        .getSettingsBuilder()
        .setSourceVolume(volume(source).getVolume())
        .setSourceName(source)
        .setEverySeconds(EVERY_SECONDS)
        .setBytesPerSecond(bytesPerSecond);
    snapshots(source)
        .forEach(each -> change.getFollowBuilder().addSourcePairs(each.getPair().getId()));
    change(mirror, change);
    awaitState(MirrorRecord.State.FOLLOWING);
    start(service(0));
  }

  public void order(MirrorOrder.Kind kind) {
    mayResync |= kind == MirrorOrder.Kind.RESYNC;
    MirrorOrder.Builder order = MirrorOrder.newBuilder().setKind(kind).setId(newId());
    change(mirror, ChangeMirror.newBuilder().setOrder(order));
  }

  /** Waits for the end of the last order of this kind. */
  public MirrorOrder await(MirrorOrder.Kind kind) {
    Supplier<Optional<MirrorOrder>> done =
        () ->
            row().getRecord().getOrdersList().stream()
                .filter(each -> each.getKind() == kind && each.getDone())
                .findAny();
    awaitService("the order " + kind, () -> done.get().isPresent());
    return done.get().orElseThrow();
  }

  /** Each crash of the service gives it its time anew. */
  private void awaitService(String what, Cluster.Condition done) {
    SimHost host = service(0).host();
    while (!done.holds()) {
      int life = host.life();
      cluster.await(what, WAIT_SECONDS, () -> done.holds() || host.life() != life);
    }
  }

  /** Orders work, and again after a failure, which faults may cause. */
  public void complete(MirrorOrder.Kind kind) {
    String failure = "";
    for (int tries = 0; tries < 8; tries++) {
      order(kind);
      failure = await(kind).getFailure();
      Check.that(
          row().getRecord().getCheck().getDifference().isEmpty(),
          "P51 the check says: %s",
          failure);
      if (failure.isEmpty()) {
        return;
      }
    }
    throw new AssertionError("P51 the order " + kind + " fails again and again: " + failure);
  }

  /** Takes the source back to a snapshot, which renumbers the files that have changed since. */
  public void revertSource(String snapshot) {
    RevertSnapshot.Builder revert = RevertSnapshot.newBuilder().setVolume(source).setName(snapshot);
    command(Request.newBuilder().setRevertSnapshot(revert.setRequestId(newId())));
    long id = volume(source).getVolume();
    cluster.await(
        "the revert",
        600,
        () ->
            !Reverting.isUnderWay(
                at(source).masters().catalogue(all -> all.snapshots(id)).getRevert()));
  }

  public void snapshotSource(String name) {
    CreateSnapshot.Builder create = CreateSnapshot.newBuilder().setVolume(source).setName(name);
    command(Request.newBuilder().setCreateSnapshot(create.setRequestId(newId())));
  }

  /** Deletes the source's snapshots that belong to the mirror, which then follows again. */
  public void losePairs() {
    for (SnapshotRecord each : snapshots(source)) {
      if (each.hasPair()) {
        DeleteSnapshot.Builder delete =
            DeleteSnapshot.newBuilder().setVolume(source).setForce(true);
        command(Request.newBuilder().setDeleteSnapshot(delete.setName(each.getName())));
      }
    }
    awaitPause();
    follow(0);
  }

  /**
   * The source has lost the base. Requires that the mirror pauses by itself, before it copies
   * anything from that source. Returns its newest copy.
   */
  WholeImage awaitPause() {
    start(service(0));
    cluster.await(
        "a pause of the mirror, whose source has gone back in time (P51)",
        WAIT_SECONDS,
        () -> row().getRecord().getState() == MirrorRecord.State.PAUSED);
    mayResync = true;
    String name = row().getNewest().getName();
    spared.put(name, image(mirror, name));
    return spared.get(name);
  }

  /** Opens the mirror for writers, and ends the services. */
  public void promote(boolean force) {
    if (!force) {
      change(source, ChangeMirror.newBuilder().setDemote(ChangeMirror.Demote.getDefaultInstance()));
      complete(MirrorOrder.Kind.ROUND);
      judge();
    }
    ChangeMirror.Promote.Builder promote = ChangeMirror.Promote.newBuilder().setForce(force);
    change(mirror, ChangeMirror.newBuilder().setPromote(promote));
    awaitState(MirrorRecord.State.WRITABLE);
    stopServices();
  }

  /** After {@link #promote}: the former source follows the former mirror. */
  public void turnAround() {
    judgeSpared();
    spared.clear();
    String former = source;
    source = mirror;
    mirror = former;
    rowIndex = -1;
    follow(0);
  }

  // ---- verdicts

  /** Brings the mirror up to date, and requires that its newest pair equals the source's tree. */
  public void catchUp() {
    WholeImage model = image(source, "");
    complete(MirrorOrder.Kind.ROUND);
    judge().requireSameAs(model, "the newest pair is not the source's present tree");
  }

  /** Waits until no round is open. Requires that both snapshots of the newest pair are equal. */
  public WholeImage judge() {
    awaitService(
        "the round to end",
        () ->
            row().getNewestIsBase()
                && !row().getRecord().hasRound()
                && row().getRecord().getOrdersList().stream().allMatch(MirrorOrder::getDone));
    PairRow newest = row().getNewest();
    SnapshotRecord original =
        snapshots(source).stream()
            .filter(each -> each.getPair().getId() == newest.getPair().getId())
            .findAny()
            .orElseThrow(() -> new AssertionError("P51 the source has lost the base"));
    WholeImage model = image(source, original.getName());
    image(mirror, newest.getName()).requireSameAs(model, "pair " + newest.getName());
    images.put(newest.getPair().getId(), model);
    mayResync = false;
    return model;
  }

  private void judgeSpared() {
    spared.forEach((name, model) -> {
      Check.that(
          snapshots(mirror).stream().anyMatch(each -> each.getName().equals(name)),
          "P51 the copy %s is gone, though the source has lost its original",
          name);
      image(mirror, name).requireSameAs(model, "the copy " + name + " of a lost original");
    });
  }

  /** Requires that later rounds have left the judged pairs as they were. */
  public void judgeHistory() {
    judgeSpared();
    for (SnapshotRecord each : snapshots(mirror)) {
      WholeImage model = images.get(each.getPair().getId());
      if (model != null) {
        image(mirror, each.getName()).requireSameAs(model, "the older pair " + each.getName());
      }
    }
  }
}
