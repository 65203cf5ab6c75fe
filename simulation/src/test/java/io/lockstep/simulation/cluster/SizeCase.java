package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * A simulated cluster in which two programs, each on its own mount, use one file. A test decides
 * which requests of the mounts are delayed. Confined to the thread of the simulation.
 */
final class SizeCase implements AutoCloseable {
  interface Steps {
    void run(Program program) throws Outcome;
  }

  final Cluster cluster;
  final Program first;
  final Program second;
  private final List<Runnable> delayed = new ArrayList<>();
  private boolean clocksBehind;
  private Predicate<Request> held = request -> false;
  private Predicate<Request> timedOut = request -> false;
  private Predicate<Request> unanswered = request -> false;

  SizeCase(long seed, int replicas, Variants variants) {
    this(seed, replicas, replicas, variants);
  }

  SizeCase(long seed, int daemons, int replicas, Variants variants) {
    variants.withPeers((role, peers) -> role.equals("mount") ? delaying(peers) : backdating(peers));
    cluster = new Cluster(seed, daemons, 2, variants);
    cluster.start(replicas);
    first = new Program(cluster.mounts().get(0));
    second = new Program(cluster.mounts().get(1));
  }

  /** Delays these requests from now on. */
  void hold(Predicate<Request> requests) {
    held = requests;
  }

  /** As {@link #hold}, but the sender stops waiting for the answer in time. */
  void holdPastTimeout(Predicate<Request> requests) {
    held = requests;
    timedOut = requests;
  }

  /** Lets these requests arrive, and loses their answers. */
  void loseAnswers(Predicate<Request> requests) {
    unanswered = requests;
  }

  /** Lets new requests pass. The delayed ones stay on their way. */
  void holdNoMore() {
    held = request -> false;
    timedOut = held;
    unanswered = held;
  }

  /** The members date their writes before all times that the master knows. */
  void setMemberClocksBack() {
    clocksBehind = true;
  }

  /** Of the delayed requests, only the oldest will arrive. */
  void loseAllButTheOldest() {
    delayed.subList(1, delayed.size()).clear();
  }

  /** Lets the delayed requests arrive. */
  void deliver() {
    assertThat(delayed).as("delayed requests").isNotEmpty();
    List<Runnable> late = List.copyOf(delayed);
    delayed.clear();
    cluster.people().after(0, "the late requests", () -> late.forEach(Runnable::run));
    pass(0.1);
  }

  void deliverOldest() {
    cluster.people().after(0, "the oldest late request", delayed.remove(0));
    pass(0.1);
  }

  void pass(double seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + (long) (seconds * 1e9));
  }

  /** Sends a command to the leader. */
  CompletableFuture<Reply> order(Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(),
        request.build(),
        Times.DEFAULT.operationNs(),
        answer::complete);
    return answer;
  }

  /** The object of the file. */
  ObjectKey object() {
    return new ObjectKey(cluster.masters().config().set(), first.inode());
  }

  MasterNode master() {
    return cluster.masters().nodes().get(0);
  }

  /** Kills the master, and starts it again after this time. */
  void loseMaster(double seconds) {
    master().host().crash();
    pass(seconds);
    master().start();
  }

  /** Takes the master back to this entry of its log, after deleted objects have gone. */
  void restore(long backup) {
    pass(12);
    cluster.masters().restore(backup, new Restoring(0, cluster.time().nowNs()));
    pass(20);
  }

  void cutPower() {
    cluster.storages().forEach(node -> node.kill(true));
    pass(0.2);
  }

  /** Unlike {@link #cutPower}, this surely undoes every unsynced change. */
  void cutPowerLosingUnsynced() {
    cluster.storages().forEach(StorageNode::killLosingUnsynced);
    pass(0.2);
  }

  void restorePower() {
    cluster.storages().forEach(StorageNode::start);
  }

  @Override
  public void close() {
    cluster.close();
  }

  private PeerDirectory backdating(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) ->
            peers
                .peer(address)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, bytes) -> onReply.onReply(backdated(reply), bytes));
  }

  private Reply backdated(Reply reply) {
    if (!clocksBehind || !reply.hasObjectState()) {
      return reply;
    }
    Reply.Builder early = reply.toBuilder();
    early.getObjectStateBuilder().getMtimeBuilder().clear();
    return early.build();
  }

  private PeerDirectory delaying(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          boolean answers = !unanswered.test(request) && !timedOut.test(request);
          Runnable call =
              () ->
                  peers
                      .peer(address)
                      .call(request, payload, timeoutNs, answers ? onReply : (reply, bytes) -> {});
          if (timedOut.test(request)) {
            cluster
                .people()
                .after(
                    timeoutNs,
                    "a timeout",
                    () -> onReply.onReply(Replies.failure(ErrorCode.TIMED_OUT, ""), Payload.EMPTY));
          }
          if (held.test(request)) {
            delayed.add(call);
          } else {
            call.run();
          }
        };
  }

  /** Has the file open through one descriptor. */
  final class Program {
    final MountNode mount;
    private Applications running;
    private Files.Created file;
    private String found;

    private Program(MountNode mount) {
      this.mount = mount;
    }

    void start(Steps steps) {
      running = new Applications(cluster);
      running.on(
          mount,
          () -> {
            file = file == null ? Applications.open(mount) : file;
            steps.run(this);
          });
    }

    /** Waits for the steps that were started last. */
    ErrorCode await() {
      running.await(1);
      return running.codes().get(0);
    }

    void run(Steps steps) {
      start(steps);
      assertThat(await()).isEqualTo(ErrorCode.OK);
    }

    /** The whole file, with a dot for each zero. */
    String content() {
      return content(0);
    }

    /** The same from an offset on. */
    String content(long offset) {
      run(program -> found = new String(read(offset, 100), UTF_8));
      return found.replace('\0', '.');
    }

    byte[] read(long offset, int length) throws Outcome {
      ByteBuffer bytes = ByteBuffer.allocate(length);
      return Arrays.copyOf(bytes.array(), files().read(handle(), offset, bytes));
    }

    Attributes stat() {
      Attributes[] shown = new Attributes[1];
      run(program -> shown[0] = mount.vfs().attributes(inode()));
      return shown[0];
    }

    Files files() {
      return mount.vfs().files();
    }

    long handle() {
      return file.handle();
    }

    long inode() {
      return file.attributes().getInode();
    }

    Program append(String text) throws Outcome {
      return write(Files.APPEND, text);
    }

    Program write(long offset, String text) throws Outcome {
      files().write(handle(), offset, ByteBuffer.wrap(text.getBytes(UTF_8)), false);
      return this;
    }

    Program truncate(long size) throws Outcome {
      return set(new AttributeChange().size(size));
    }

    Program set(AttributeChange change) throws Outcome {
      mount.vfs().setAttributes(Caller.getDefaultInstance(), inode(), change);
      return this;
    }

    /** The next steps open the file again. */
    void close() throws Outcome {
      files().release(handle());
      file = null;
    }

    Program fsync() throws Outcome {
      mount.vfs().files().fsync(file.handle(), true);
      return this;
    }
  }
}
