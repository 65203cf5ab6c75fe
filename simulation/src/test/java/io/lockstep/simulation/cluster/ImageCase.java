package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SealObject;
import io.lockstep.wire.message.StatObject;
import io.lockstep.wire.message.SyncObjects;
import io.lockstep.wire.message.TokenMessage;
import io.lockstep.wire.message.WriteObject;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.function.BiPredicate;
import java.util.function.Predicate;

/**
 * A simulated cluster with a large file and a small one, a mount that writes them and one that
 * reads. Confined to the thread of the simulation.
 */
final class ImageCase implements AutoCloseable {
  static final int MIB = 1 << 20;
  static final int BLOCK = Limits.BLOCK_BYTES;
  static final long SECOND_NS = 1_000_000_000L;
  static final String IMAGE = "image";
  static final String SMALL = "small";

  /** A request that a storage daemon serves only after {@code release}. */
  record Held(String host, Runnable release) {}

  final Cluster cluster;
  private final Applications applications;
  private final Map<String, Files.Created> files = new HashMap<>();
  private final Random random = new Random(1);
  private BiPredicate<String, Request> refused = (host, request) -> false;
  private ErrorCode refusal = ErrorCode.BUSY;
  private int refusals;
  private Predicate<Request> toHold = request -> false;
  private Held held;

  ImageCase(Variants variants, int sizeBytes) {
    cluster = new Cluster(1, 3, 2, variants.withHandlers(this::refusing));
    applications = new Applications(cluster);
    cluster.start();
    write(IMAGE, sizeBytes - BLOCK, BLOCK, true);
    write(SMALL, 0, BLOCK, true);
    pass(3);
  }

  /** An image of one block begins as a row (P35). This waits until faults of files can hit it. */
  static ImageCase writtenOut(Variants variants) {
    ImageCase image = new ImageCase(variants, BLOCK);
    byte[] row = InlineRow.key(image.object());
    image.cluster.await(
        "the image to be written out",
        15,
        () -> image.cluster.storages().stream().allMatch(node -> node.disk().row(row) == null));
    return image;
  }

  private RequestHandler refusing(String host, RequestHandler handler) {
    if (!host.startsWith("storage")) {
      return handler;
    }
    return (request, payload, responder) -> {
      if (refused.test(host, request)) {
        refusals++;
        payload.release();
        responder.fail(refusal, "refused by the test");
      } else if (held == null && toHold.test(request)) {
        held = new Held(host, () -> handler.onRequest(request, payload, responder));
      } else {
        handler.onRequest(request, payload, responder);
      }
    };
  }

  /** From now on, the storage daemons refuse these requests, and no others. */
  void refuse(BiPredicate<String, Request> which) {
    refuse(ErrorCode.BUSY, which);
  }

  void refuse(ErrorCode code, BiPredicate<String, Request> which) {
    refusal = code;
    refused = which;
  }

  /** Waits for the next such request, and holds it back. */
  Held hold(Predicate<Request> which) {
    held = null;
    toHold = which;
    cluster.await("a request to hold", 30, () -> held != null);
    return held;
  }

  void refuseNothing() {
    refuse((host, request) -> false);
  }

  int refusals() {
    return refusals;
  }

  long inode() {
    return files.get(IMAGE).attributes().getInode();
  }

  ObjectKey object() {
    return new ObjectKey(cluster.masters().config().set(), inode());
  }

  /** The file of the image on the disk of a member. */
  Path file(int member) {
    return storage(member).disk().file(object());
  }

  ObjectState state(int member) {
    return state(member, inode());
  }

  ObjectState state(int member, long inode) {
    StatObject.Builder stat =
        StatObject.newBuilder()
            .setSet(cluster.masters().config().set())
            .setInode(inode)
            .setSettling(true);
    return ask(storage(member), Request.newBuilder().setStatObject(stat)).getObjectState();
  }

  /** Does the first step of settling the image, on one member. */
  void seal(int member) {
    seal(member, state(member).getNewestToken());
  }

  void seal(int member, TokenMessage last) {
    SetConfig config = cluster.masters().config();
    ask(
        storage(member),
        Request.newBuilder()
            .setSealObject(
                SealObject.newBuilder()
                    .setSet(config.set())
                    .setEpoch(config.epoch())
                    .setInode(inode())
                    .setToken(last.toBuilder().setSequence(last.getSequence() + 1))));
  }

  ErrorCode fsync(String name) {
    return run(writer(), () -> writer().vfs().files().fsync(files.get(name).handle(), false));
  }

  MountNode writer() {
    return cluster.mounts().get(0);
  }

  StorageNode storage(int number) {
    return cluster.storages().get(number - 1);
  }

  void write(String name, long offset, int length, boolean sync) {
    assertThat(tryWrite(name, offset, length, sync)).isEqualTo(ErrorCode.OK);
  }

  ErrorCode tryWrite(String name, long offset, int length, boolean sync) {
    return run(writer(), () -> writeNow(name, offset, length, sync));
  }

  /** Writes a block of the image that reaches only one member, and kills the writer. */
  void dieWriting(long offset, String reached) {
    dieWriting(offset, BLOCK, (host, part) -> host.equals(reached));
  }

  /** The same for a write whose parts reach different members. */
  void dieWriting(long offset, int length, BiPredicate<String, WriteObject> reaches) {
    refuse((host, request) ->
        request.hasWriteObject() && !reaches.test(host, request.getWriteObject()));
    applications.on(writer(), () -> writeNow(IMAGE, offset, length, false));
    pass(0.5);
    writer().host().crash();
    pass(0.5);
    refuseNothing();
  }

  private void writeNow(String name, long offset, int length, boolean sync) throws Outcome {
    if (!files.containsKey(name)) {
      files.put(name, open(writer(), name));
    }
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    long handle = files.get(name).handle();
    writer().vfs().files().write(handle, offset, ByteBuffer.wrap(bytes), sync);
    writer().vfs().files().flush(handle);
  }

  /** Opens and reads the file on the other mount. */
  ErrorCode read(String name) {
    MountNode reader = cluster.mounts().get(1);
    return run(reader, () -> Applications.read(reader, open(reader, name).handle()));
  }

  private static Files.Created open(MountNode mount, String name) throws Outcome {
    return mount
        .vfs()
        .files()
        .create(
            Caller.getDefaultInstance(),
            mount.vfs().options().root(),
            ByteString.copyFromUtf8(name),
            0644,
            OpenMode.READ_WRITE);
  }

  private ErrorCode run(MountNode mount, Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  void pass(double seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + (long) (seconds * SECOND_NS));
  }

  void cutPower() {
    cluster.storages().forEach(node -> node.kill(true));

    // Until the master misses all of them.
    pass(4);
    cluster.storages().forEach(StorageNode::start);
  }

  void restartMaster() {
    MasterNode master = cluster.masters().nodes().get(0);
    master.host().crash();
    master.start();
  }

  long bytesRead() {
    return cluster.storages().stream().mapToLong(node -> node.disk().bytesRead()).sum();
  }

  /** Waits until all members are in step, and no object is dirty. Then compares their images. */
  boolean endsEqual() {
    cluster.await(
        "all members to be in step",
        120,
        () -> {
          pass(1);
          return cluster.storages().stream().allMatch(this::isAtRest);
        });
    HashObject.Builder hash =
        HashObject.newBuilder()
            .setSet(cluster.masters().config().set())
            .setInode(inode())
            .setBlocks(4096);
    return cluster.storages().stream()
            .map(node -> ask(node, Request.newBuilder().setHashObject(hash)).getHashObject())
            .distinct()
            .count()
        == 1;
  }

  /** Asks one member to sync the image, and returns whether it could. */
  boolean syncsOn(int member) {
    SetConfig config = cluster.masters().config();
    SyncObjects.Builder sync =
        SyncObjects.newBuilder().setSet(config.set()).setEpoch(config.epoch()).addInodes(inode());
    Reply reply = ask(storage(member), Request.newBuilder().setSyncObjects(sync));
    return reply.getSyncObjects().getFailuresCount() == 0;
  }

  private boolean isAtRest(StorageNode node) {
    SetConfig config = cluster.masters().config();
    Member member = config.memberOn(node.id());
    ListMarks.Builder list = ListMarks.newBuilder().setSet(config.set()).setEpoch(config.epoch());
    return member.mode() == MemberMode.RW
        && member.incarnation() == node.daemon().incarnation()
        && ask(node, Request.newBuilder().setListMarks(list)).getListMarks().getObjectsCount() == 0;
  }

  private Reply ask(StorageNode node, Request.Builder request) {
    Reply[] answer = new Reply[1];
    cluster.ask(node.address(), request.build(), reply -> answer[0] = reply);
    cluster.await("an answer", 5, () -> answer[0] != null);
    assertThat(Replies.isOk(answer[0])).as(answer[0].getMessage()).isTrue();
    return answer[0];
  }

  @Override
  public void close() {
    cluster.close();
  }
}
