package io.lockstep.system.csi;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.UNKILLABLE_DROP;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.grpc.Status;
import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Needs;
import io.lockstep.core.Times;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.SnapshotHandle;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.NodeTokenFile;
import io.lockstep.csi.cluster.TokenLogin;
import io.lockstep.csi.cluster.VolumeClient;
import io.lockstep.csi.controller.AbandonedClones;
import io.lockstep.csi.message.ControllerGetVolumeResponse;
import io.lockstep.csi.message.CreateSnapshotResponse;
import io.lockstep.csi.message.CreateVolumeResponse;
import io.lockstep.csi.message.GetCapacityResponse;
import io.lockstep.csi.message.ListSnapshotsResponse;
import io.lockstep.csi.message.ListVolumesResponse;
import io.lockstep.csi.message.NodeGetVolumeStatsResponse;
import io.lockstep.csi.message.Snapshot;
import io.lockstep.csi.rpc.KeyedCallQueue;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.system.mounts.StuckMount;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.PrivateNetwork;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.config.TextFile;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RenewCertificate;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Drives the sockets of the Kubernetes driver, with real mounts, certificates and kills. */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class CsiIT extends ClusterCase {
  private static final String MANY = "MULTI_NODE_MULTI_WRITER";
  private static final String ONCE = "SINGLE_NODE_WRITER";
  private static final long SIZE = 8 << 20;

  private static CsiDriver driver;

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.empty("csi");
    cluster.closes(new PrivateNetwork());
    // This cluster has certificates in place of a secret.
    Files.delete(cluster.directory().secretFile());
    TestCluster.Said begun =
        TestCluster.run(
            Map.of("HOME", cluster.top().toString()),
            List.of("cluster", "init", "--listen=127.0.0.1", "--dir=" + cluster.top()));
    assertThat(begun.exitCode()).as(begun.err()).isZero();
    Files.writeString(cluster.top().resolve("token"), newToken());
    driver = new CsiDriver(cluster);
    cluster.closes(driver);
  }

  private static TokenLogin login() throws UserError {
    return new TokenLogin(cluster.top().resolve("token"));
  }

  private static String newToken() {
    return cluster.ask("client", "add", "kube", "--provisioner").out();
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    List<String> mounts =
        MountTable.read().rows().stream()
            .map(MountTable.Row::directory)
            .filter(each -> each.startsWith(cluster.top() + "/"))
            .toList();
    for (String mount : mounts) {
      TestCluster.shell("umount -icl \"$1\"", mount);
    }
    assertThat(mounts).isEmpty();
    assertThat(driver.state().resolve("stages")).isEmptyDirectory();
    assertThat(((ListVolumesResponse) driver.once("ListVolumes", "")).getEntriesList()).isEmpty();
  }

  private static String field(String name, Object value) {
    return " "
        + name
        + ": \""
        + TextFormat.escapeBytes(ByteString.copyFromUtf8(value.toString()))
        + "\" ";
  }

  private static String claim(String name, long bytes) {
    return field("name", name)
        + "capacity_range {required_bytes: %d} parameters {key: 'replicas' value: '1'} volume_capabilities {mount {} access_mode {mode: %s}}"
            .formatted(bytes, MANY);
  }

  private static String create(String request) throws Exception {
    return ((CreateVolumeResponse) driver.twice("CreateVolume", request)).getVolume().getVolumeId();
  }

  private static String id(String handle) {
    return field("volume_id", handle);
  }

  private static Path place(String name) throws IOException {
    Path path = cluster.top().resolve(name);
    cluster.directory().records().mounting(path);
    return path;
  }

  /** One volume on one node. */
  private record Staged(String handle, Path point, String mode) {
    static Staged at(String name, String handle, String mode) throws IOException {
      return new Staged(handle, Files.createDirectories(place(name)), mode);
    }

    String where() {
      return id(handle) + field("staging_target_path", point);
    }

    String request(String group) {
      return where()
          + "volume_capability {mount {%s} access_mode {mode: %s}}"
              .formatted(field("volume_mount_group", group), mode);
    }

    String publish(Path pod, String group) {
      return request(group) + field("target_path", pod);
    }

    void remove(Path... pods) throws Exception {
      for (Path pod : pods) {
        driver.twice("NodeUnpublishVolume", id(handle) + field("target_path", pod));
        assertThat(pod).doesNotExist();
      }
      driver.twice("NodeUnstageVolume", where());
      assertThat(point).isEmptyDirectory();
    }

    NodeGetVolumeStatsResponse statistics(Path pod) throws Exception {
      return (NodeGetVolumeStatsResponse)
          driver.once("NodeGetVolumeStats", id(handle) + field("volume_path", pod));
    }
  }

  private static ReadyFile onlyMount() throws IOException {
    List<ReadyFile> mounts = MountRecord.live(driver.state().resolve(".lockstep"));
    assertThat(mounts).hasSize(1);
    return mounts.get(0);
  }

  @Test
  void podsShareAClaimWhileTheDriverIsKilled() throws Exception {
    String handle = createAcrossAKill(claim("../$(touch x) ü\n--name", SIZE));
    Staged staged = Staged.at("stage,$(x)'ü", handle, MANY);
    driver.cutOff("NodeStageVolume", staged.request(""), driver::isHolderBusy);
    driver.twice("NodeStageVolume", staged.request(""));
    ProcessIdentity mount = onlyMount().process();

    Path one = place("pod-ü;1");
    Path two = place("pod-2");
    Path reader = place("reader");
    driver.twice(
        "NodePublishVolume",
        staged.publish(one, "2001") + "volume_context {key: 'groupAcl' value: 'true'}");
    // The root is now as version 0.3 left it, so the next group needs no parameter.
    driver.twice("NodePublishVolume", staged.publish(two, "2002"));
    driver.twice("NodePublishVolume", staged.publish(reader, "") + "readonly: true");
    driver.refuses(
        "NodePublishVolume", staged.publish(reader, ""), Status.ALREADY_EXISTS, "other access");
    groupsShareTheirFiles(one, two);
    assertThatThrownBy(() -> Files.delete(reader.resolve("d/f"))).hasMessageContaining("Read-only");

    try (FileChannel open = FileChannel.open(one.resolve("d/f"), StandardOpenOption.APPEND)) {
      driver.restart();
      open.write(StandardCharsets.UTF_8.encode("three\n"));
    }
    assertThat(onlyMount().process()).isEqualTo(mount);
    growsWhileMounted(staged, one);
    driver.refuses("DeleteVolume", id(handle), Status.FAILED_PRECONDITION, "is mounted");
    staged.remove(one, two, reader);
    assertThat(mount.isAlive()).isFalse();
    copiesOutliveIt(handle);
  }

  /** The master finishes the volume only when the daemon goes on. */
  private static String createAcrossAKill(String request) throws Exception {
    String storage = cluster.directory().storages().get(0);
    driver.once("ListVolumes", "");
    cluster.freeze(storage);
    try {
      driver.cutOff(
          "CreateVolume",
          request,
          () -> cluster.ask("volume", "list", "--output=json").out().contains("CREATING"));
    } finally {
      cluster.resume(storage);
    }
    return create(request);
  }

  private static void groupsShareTheirFiles(Path one, Path two) throws Exception {
    script(one, "setpriv --reuid 1001 --regid 1001 --groups 2001 sh -c 'mkdir d && echo one >d/f'");
    script(two, "setpriv --reuid 1002 --regid 1002 --groups 2002 sh -c 'echo two >>d/f'");
    assertThat(
            script(two, "setpriv --reuid 1003 --regid 1003 --clear-groups touch d/g 2>&1 || true"))
        .contains("Permission denied");
  }

  private static void growsWhileMounted(Staged staged, Path pod) throws Exception {
    assertThat(staged.statistics(pod).getUsage(0).getTotal()).isEqualTo(SIZE);
    String fill = "fallocate -l 12M large";
    assertThat(script(pod, fill + " 2>&1 || true")).contains("quota");
    driver.twice(
        "ControllerExpandVolume",
        id(staged.handle) + "capacity_range {required_bytes: " + 4 * SIZE + "}");
    Await.until(
        "the mount has the new size",
        () -> staged.statistics(pod).getUsage(0).getTotal() == 4 * SIZE);
    script(pod, fill + "; rm large; head -c 3M /dev/urandom >filled");
    assertThat(staged.statistics(pod).getVolumeCondition().getAbnormal()).isFalse();
  }

  private static void copiesOutliveIt(String handle) throws Exception {
    Snapshot snapshot =
        ((CreateSnapshotResponse)
                driver.twice("CreateSnapshot", "name: 's'" + field("source_volume_id", handle)))
            .getSnapshot();
    assertThat(snapshot.getReadyToUse()).isTrue();
    String snapshotId = field("snapshot_id", snapshot.getSnapshotId());
    assertThat(snapshot.getSizeBytes()).isBetween(3L << 20, 4L << 20);
    driver.refuses(
        "CreateVolume",
        claim("small", 2 << 20) + "volume_content_source {snapshot {" + snapshotId + "}}",
        Status.OUT_OF_RANGE,
        "ask for more");
    String restored =
        create(claim("restored", SIZE) + "volume_content_source {snapshot {" + snapshotId + "}}");
    String cloned =
        create(claim("cloned", 2 * SIZE) + "volume_content_source {volume {" + id(restored) + "}}");
    assertThat(((ListSnapshotsResponse) driver.twice("ListSnapshots", "")).getEntriesList())
        .map(ListSnapshotsResponse.Entry::getSnapshot)
        .containsExactly(snapshot);
    try (VolumeClient client = login().connect()) {
      assertThat(client.ownVolumesThatMayHave("csi.s"))
          .map(VolumeHandle::of)
          .containsExactly(VolumeHandle.parse(handle));
    }
    driver.refuses(
        "CreateVolume", claim("restored", SIZE), Status.ALREADY_EXISTS, "another source");
    driver.refuses(
        "CreateSnapshot",
        "name: 's'" + field("source_volume_id", cloned),
        Status.ALREADY_EXISTS,
        "exists");
    driver.refuses("DeleteVolume", id(handle), Status.FAILED_PRECONDITION, "VolumeSnapshots");
    driver.twice("DeleteSnapshot", snapshotId);
    driver.twice("DeleteVolume", id(handle));
    driver.twice("DeleteVolume", id(restored));

    Staged staged = Staged.at("clone", cloned, "MULTI_NODE_READER_ONLY");
    driver.once("NodeStageVolume", staged.request(""));
    assertThat(staged.point.resolve("d/f")).hasContent("one\ntwo\nthree\n");
    assertThatThrownBy(() -> Files.delete(staged.point.resolve("d/f")))
        .hasMessageContaining("Read-only");
    assertThat(Files.getFileStore(staged.point).getTotalSpace()).isEqualTo(2 * SIZE);
    staged.remove();
    driver.twice("DeleteVolume", id(cloned));
  }

  @Test
  @Tag("soak")
  void claimOfOneNodeSurvivesItsProcessAndIsReplacedWhenDead() throws Exception {
    String handle = create(claim("once", SIZE));
    Staged staged = Staged.at("first", handle, ONCE);
    Path pod = place("pod");
    driver.once("NodeStageVolume", staged.request(""));
    driver.once("NodePublishVolume", staged.publish(pod, ""));
    script(pod, "echo kept >f; sync -d f");
    onlyMount().process().kill();
    script(pod, "echo more >>f; sync -d f");
    driver.refuses(
        "NodeStageVolume",
        Staged.at("second", handle, ONCE).request(""),
        Status.FAILED_PRECONDITION,
        "mounted exclusively");

    certificateIsRenewed();
    ReadyFile mount = onlyMount();
    mount.keeper().kill();
    mount.process().kill();
    Await.until(
        "the mount counts as dead",
        () -> staged.statistics(pod).getVolumeCondition().getMessage().contains("has ended"));
    Await.until(
        "a new mount is published",
        () -> driver.status("NodePublishVolume", staged.publish(pod, "")).isOk());
    assertThat(pod.resolve("f")).hasContent("kept\nmore\n");
    driver.once("NodeUnpublishVolume", id(handle) + field("target_path", pod));
    driver.cutOff("NodeUnstageVolume", staged.where(), driver::isHolderBusy);
    staged.remove();
    driver.once("DeleteVolume", id(handle));
  }

  private static void certificateIsRenewed() throws Exception {
    Path file = DurableFiles.list(driver.state().resolve("stages")).get(0).resolve("certificate");
    String before = Files.readString(file);
    TestCluster.shell("touch -d '31 days ago' \"$1\"", file);
    driver.restart();
    Await.until("a new certificate", () -> !Files.readString(file).equals(before));
  }

  @Test
  @Tag("soak")
  void nodeMountsWithItsOwnTokenAndKeepsTheUmask() throws Exception {
    String handle = create(claim("keys", SIZE));
    Path token = cluster.top().resolve("token");
    Path ofNodes = cluster.top().resolve("for-nodes");
    String full = TextFile.read(token);
    Await.until(
        "the controller writes a token", () -> Files.exists(cluster.top().resolve("node-token")));
    // Another test may just have replaced the token.
    new NodeTokenFile(login(), ofNodes).refresh();
    Files.move(ofNodes, token, StandardCopyOption.ATOMIC_MOVE);
    try {
      driver.refuses(
          "DeleteVolume", id(handle), Status.PERMISSION_DENIED, "only certificates for mounts");
      driver.refuses(
          "NodeStageVolume",
          Staged.at("none", "keys:999", MANY).request(""),
          Status.NOT_FOUND,
          "no volume");
      Staged staged = Staged.at("keys", handle, MANY);
      Path pod = place("pod-keys");
      driver.once("NodePublishVolume", staged.publish(pod, "2001"));
      script(
          pod,
          "setpriv --reuid 1001 --regid 1001 --groups 2001 sh -c 'umask 077; echo >key; mkdir .ssh'");
      driver.once("NodePublishVolume", staged.publish(pod, "2002"));
      script(
          pod,
          "setpriv --reuid 1002 --regid 1002 --groups 2002 sh -c 'umask 027; echo >other'; chmod 700 .");
      driver.once("NodePublishVolume", staged.publish(pod, "2001"));
      assertThat(script(pod, "stat -c %a:%g key .ssh other .").lines())
          .containsExactly("600:2001", "2700:2001", "640:2001", "2700:2001");
      endsThoughAContainerHasACopy(staged, pod);
    } finally {
      Files.writeString(token, full);
    }
    driver.once("DeleteVolume", id(handle));
  }

  private static void endsThoughAContainerHasACopy(Staged staged, Path pod) throws Exception {
    ProcessIdentity mount = onlyMount().process();
    // It must not hold the mounts of other tests.
    String keepsOne =
        "findmnt -lnt fuse.lockstep,fuseblk.lockstep -o TARGET | grep -vxF \"$0\" | xargs -rd '\\n' umount -icl; echo; read _";
    Process container =
        new ProcessBuilder(
                "unshare",
                "--mount",
                "--propagation=private",
                "sh",
                "-c",
                keepsOne,
                staged.point.toString())
            .start();
    try {
      assertThat(container.getInputStream().read()).isEqualTo('\n');
      staged.remove(pod);
      assertThat(mount.isAlive()).isFalse();
    } finally {
      container.destroyForcibly().waitFor();
    }
  }

  @Test
  @Tag("soak")
  void forgottenClonesAreDeletedAndNoOthers() throws Exception {
    String origin = create(claim("origin", SIZE));
    String source = "volume_content_source {volume {" + id(origin) + "}}";
    AbandonedClones abandoned = new AbandonedClones(login(), new KeyedCallQueue());
    try (VolumeClient client = login().connect()) {
      String used = create(claim("used", SIZE) + source);
      Await.until("its bridge is gone", () -> client.ownVolumesThatMayHave("csi-clone.").isEmpty());
      bridge(client, origin, "used");
      bridge(client, origin, "never-begun");
      cloneWithoutAnswer(client, origin, "forgotten");
      cloneWithoutAnswer(client, origin, "resumed");
      abandoned.sweep();
      String resumed = create(claim("resumed", SIZE) + source);
      cloneWithoutAnswer(client, origin, "recent");
      abandoned.sweep();

      assertThat(client.ownVolumes())
          .map(VolumeRow::getName)
          .containsExactlyInAnyOrder("origin", "used", "resumed", "recent");
      assertThat(client.snapshots(VolumeHandle.parse(origin)))
          .map(SnapshotRow::getName)
          .containsExactly("csi-clone.recent");
      // The recent one goes with its origin.
      for (String handle : List.of(origin, used, resumed)) {
        driver.once("DeleteVolume", id(handle));
      }
    }
  }

  private static SnapshotHandle bridge(VolumeClient client, String origin, String name)
      throws Exception {
    SnapshotHandle bridge =
        new SnapshotHandle(VolumeHandle.parse(origin), ClaimNames.bridgeTo(name));
    client.ensureSnapshot(bridge);
    return bridge;
  }

  /** What a controller leaves if it ends during a clone. */
  private static void cloneWithoutAnswer(VolumeClient client, String origin, String name)
      throws Exception {
    SnapshotHandle bridge = bridge(client, origin, name);
    CloneSnapshot.Builder clone =
        CloneSnapshot.newBuilder()
            .setVolume(bridge.volume().name())
            .setName(bridge.name())
            .setNewVolume(name)
            .setRequestId(AdminConnection.newRequestId());
    clone
        .getOptionsBuilder()
        .setOwner(client.owner())
        .setQuotaBytes(SIZE)
        .setSource(bridge.toString());
    client.ask(Request.newBuilder().setCloneSnapshot(clone));
    Await.until("the clone is made", () -> client.find(new VolumeHandle(name, 0)).isPresent());
  }

  @Test
  void wrongClaimsGetTheirCodes() throws Exception {
    String handle = create(claim("twice", SIZE));
    driver.refuses(
        "CreateVolume", claim("twice", 2 * SIZE), Status.ALREADY_EXISTS, SIZE + " bytes");
    driver.refuses(
        "CreateVolume",
        claim("wide", SIZE).replace("'1'", "'3'"),
        Status.RESOURCE_EXHAUSTED,
        "3 storage daemons");
    driver.refuses(
        "CreateVolume",
        claim("copy", SIZE)
            + "volume_content_source {snapshot {"
            + field("snapshot_id", handle + "@none")
            + "}}",
        Status.NOT_FOUND,
        "no snapshot");
    driver.refuses(
        "NodeStageVolume",
        Staged.at("none", "-o" + "é".repeat(9_000), MANY).request(""),
        Status.NOT_FOUND,
        "no volume");
    driver.once("DeleteVolume", id(handle));

    String later = create(claim("twice", SIZE));
    driver.once("DeleteVolume", id(handle));
    assertThat(
            ((ControllerGetVolumeResponse) driver.twice("ControllerGetVolume", id(later)))
                .getStatus()
                .getVolumeCondition()
                .getMessage())
        .contains("1 of 1");
    driver.once("DeleteVolume", id(later));
    assertThat(
            ((GetCapacityResponse)
                    driver.once("GetCapacity", "parameters {key: 'replicas' value: '1'}"))
                .getAvailableCapacity())
        .isPositive();
    assertThat(((GetCapacityResponse) driver.once("GetCapacity", "")).getAvailableCapacity())
        .isZero();
  }

  @Test
  @Tag("soak")
  void claimAndCloneGetTheDiskClassOfTheirStorageClass() throws Exception {
    String ssd = " parameters {key: 'diskClass' value: 'ssd'}";
    driver.refuses(
        "CreateVolume",
        claim("fast", SIZE) + ssd,
        Status.INVALID_ARGUMENT,
        "no disk has the class");
    cluster.ask("storage", "set", "127.0.0.1", "--class=ssd");
    String fast = create(claim("fast", SIZE) + ssd);
    String plain =
        create(claim("plain", SIZE) + "volume_content_source {volume {" + id(fast) + "}}");
    assertThat(cluster.ask("volume", "list").out()).containsOnlyOnce("on ssd");
    driver.refuses("CreateVolume", claim("fast", SIZE), Status.ALREADY_EXISTS, "disk class");
    driver.once("DeleteVolume", id(plain));
    driver.once("DeleteVolume", id(fast));
  }

  @Test
  @Needs(UNKILLABLE_DROP)
  void podIsFreedUnaskedWhenItsMountIsKilledWithItsKeeper() throws Exception {
    String handle = create(claim("killed", SIZE));
    Staged staged = Staged.at("killed", handle, MANY);
    Staged other = Staged.at("survivor", handle, MANY);
    driver.once("NodeStageVolume", staged.request(""));
    try (StuckMount stuck = new StuckMount(cluster, onlyMount().process(), staged.point())) {
      driver.once("NodeStageVolume", other.request(""));
      stuck.kill(other.point(), "storage");
      stuck.killHelpers();
      stuck.assertFreed();
      stuck.awaitWriter();
    }
    staged.remove();
    other.remove();
    driver.twice("DeleteVolume", id(handle));
  }

  @Test
  void unpublishingDeletesNoFile() throws Exception {
    Path file = Files.createFile(Files.createDirectory(place("unmounted")).resolve("file"));
    assertThat(
            driver
                .status("NodeUnpublishVolume", id("any") + field("target_path", file.getParent()))
                .isOk())
        .isFalse();
    assertThat(file).exists();
  }

  @Test
  void driverReachesOnlyItsOwnVolumes() throws Exception {
    cluster.createVolume("private", 1);
    long volume =
        cluster.ask("volume", "info", "private", "--output=json").json().path("volume").asLong();
    Path certificate = cluster.top().resolve("certificate");
    TokenLogin login = login();
    assertThatThrownBy(() -> login.forMount(volume, certificate))
        .hasMessageContaining("may not mount");
    try (VolumeClient client = login.connect()) {
      assertThat(
              client
                  .ask(Request.newBuilder().setListVolumes(ListVolumes.getDefaultInstance()))
                  .getListVolumes()
                  .getVolumesList())
          .map(VolumeRow::getName)
          .doesNotContain("private");
      assertThatThrownBy(() ->
              client.ask(Request.newBuilder().setCreateToken(CreateToken.getDefaultInstance())))
          .hasMessageContaining("may not send");
    }
    driver.refuses(
        "NodeStageVolume",
        Staged.at("private", "private", MANY).request(""),
        Status.PERMISSION_DENIED,
        "volume set private --owner kube");

    assertThat(cluster.ask("volume", "set", "private", "--owner=kube").exitCode()).isZero();
    ClusterAddress mount = login.forMount(volume, certificate);
    assertThat(SecretFile.read(certificate).holder().grants())
        .containsExactly(new Grant(Role.CLIENT, Long.toString(volume), false));
    driver.refuses("DeleteVolume", id("private:" + volume), Status.FAILED_PRECONDITION, "static");

    try (VolumeClient client = login.connect()) {
      assertThatThrownBy(() ->
              client.ask(
                  Request.newBuilder()
                      .setDeleteVolume(DeleteVolume.newBuilder().setName("private"))))
          .hasMessageContaining("has not made");
    }
    cannotUseTheSessionOfAnotherClaim(login, mount);
    findsMastersThatTheTokenLacks();

    String next = newToken();
    assertThatThrownBy(() -> login.forMount(volume, certificate))
        .hasMessageContaining("does not know the join token");
    // As Windows saves it.
    Files.writeString(
        cluster.top().resolve("token"), next.strip() + "\r\n", StandardCharsets.UTF_16);
    driver.once("ControllerGetVolume", id("private"));
    try (AdminConnection former = AdminConnection.open(mount)) {
      Request renew =
          Request.newBuilder()
              .setRenewCertificate(
                  RenewCertificate.newBuilder()
                      .setRequest(ByteString.copyFrom(KeyRequest.create().encoded())))
              .build();
      assertThatThrownBy(() -> former.ask(renew, Times.DEFAULT.operationNs()))
          .hasMessageContaining("only the token");
    }
    deleteVolume("private");
  }

  private static void cannotUseTheSessionOfAnotherClaim(TokenLogin login, ClusterAddress mount)
      throws Exception {
    String handle = create(claim("neighbour", SIZE));
    ClusterAddress other =
        login.forMount(VolumeHandle.parse(handle).id(), cluster.top().resolve("other-certificate"));
    try (AdminConnection neighbour = AdminConnection.open(other);
        AdminConnection own = AdminConnection.open(mount)) {
      SessionReply session =
          neighbour
              .master()
              .openSession(
                  OpenSession.newBuilder().setVolume("neighbour").setVersion("test").build(),
                  Times.DEFAULT.operationNs());
      Request look =
          Request.newBuilder()
              .setSession(session.getSession())
              .setGetAttributes(GetAttributes.newBuilder().setInode(session.getRoot()))
              .build();
      CompletableFuture<Reply> answer = new CompletableFuture<>();
      own.peer(mount.masters().get(0))
          .call(look, Times.DEFAULT.operationNs(), (reply, payload) -> answer.complete(reply));
      neighbour.ask(look, Times.DEFAULT.operationNs());
      assertThat(answer.get().getMessage()).contains("of another volume");
      neighbour.master().closeSession();
    }
    driver.once("DeleteVolume", id(handle));
  }

  private static void findsMastersThatTheTokenLacks() throws Exception {
    JoinToken token = TokenText.parse(Files.readString(cluster.top().resolve("token")));
    Path old =
        Files.writeString(
            cluster.top().resolve("old"),
            TokenText.of(token.toBuilder().setMasters(0, "127.0.0.1:1").build()));
    Files.write(cluster.top().resolve("old.masters"), token.getMastersList());
    try (VolumeClient client = new TokenLogin(old).connect()) {
      assertThat(client.named("private")).isPresent();
    }
  }
}
