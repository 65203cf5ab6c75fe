package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Names;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;

/**
 * A simulated cluster with two mounts that answer changes themselves (P18), for tests that set the
 * order of events. Confined to the thread of the simulation.
 */
abstract class BehindCase {
  static final Caller ROOT = Caller.getDefaultInstance();
  static final Caller USER = Caller.newBuilder().setUid(7).setGid(8).build();
  static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);

  final Map<BodyCase, Integer> sent = new EnumMap<>(BodyCase.class);

  /** Requests of these kinds wait in {@link #held}. */
  final Set<BodyCase> holding = EnumSet.noneOf(BodyCase.class);

  /** Whether only requests of a mount that has sent a batch wait. */
  boolean holdsOnlyTheWriter;

  final List<Runnable> held = new ArrayList<>();
  final List<Names> caches = new ArrayList<>();

  /** Makes a mutant of each change that a mount sends. */
  Consumer<ApplyChanges.Change.Builder> tamper = change -> {};

  /** The same for a whole batch, and for each answer. */
  Consumer<Request.Builder> tamperBatch = batch -> {};

  UnaryOperator<Reply> tamperReply = reply -> reply;

  /** A mutant answers a request itself; null = it is sent. */
  Function<Request, @Nullable Reply> forge = request -> null;

  /** A mutant sends no batch while a request of this kind is unanswered. */
  BodyCase batchesWaitFor = BodyCase.BODY_NOT_SET;

  /** Wraps the log of each later run of the master. */
  UnaryOperator<ReplicatedLog> log = opened -> opened;

  /** Unless 0, the caches of names take this for the time. */
  long stoppedClockNs;

  boolean recallsArrive = true;
  Cluster cluster;
  Applications applications;
  MountNode first;
  MountNode second;
  long directory;

  @AfterEach
  void close() {
    if (cluster != null) {
      cluster.close();
    }
  }

  /** Afterwards the first mount holds the delegation of {@link #directory}, and has sent all. */
  void start(BehindRules rules) {
    start(Variants.production().with(rules));
  }

  void start(Variants variants) {
    variants.withPeers(this::wrap);
    variants.withNames(this::newCache).withPushes(push -> recallsArrive || !push.hasRecallNames());
    cluster = new Cluster(1, 3, 2, variants.withLog(opened -> log.apply(opened)));
    cluster.start();
    applications = new Applications(cluster);
    first = cluster.mounts().get(0);
    second = cluster.mounts().get(1);
    pass(2);
    run(first, () -> directory = makeDelegated(first, "d"));
    assertThat(sent.getOrDefault(BodyCase.DELEGATE, 0))
        .isEqualTo(variants.hasNamesBehind() ? 1 : 0);
    sent.clear();
  }

  /** Makes a directory with ten symbolic links, for which the mount gets its delegation. */
  static long makeDelegated(MountNode mount, String called) throws Outcome {
    Vfs vfs = mount.vfs();
    long made = vfs.makeDirectory(ROOT, vfs.options().root(), name(called), 0777).getInode();
    for (int i = 0; i < 10; i++) {
      vfs.symlink(ROOT, made, name("link" + i), name("target"));
    }
    // Waits for the queue. After an fsync, the next changes would not be written behind.
    vfs.statFilesystem();
    return made;
  }

  private Names newCache(Clock clock, Times times, Consumer<Request> tell, ChangeQueue queue) {
    Clock stoppable =
        new Clock() {
          @Override
          public long nowNs() {
            return stoppedClockNs == 0 ? clock.nowNs() : stoppedClockNs;
          }

          @Override
          public long wallTimeNs() {
            return clock.wallTimeNs();
          }
        };
    Names names = new Names(stoppable, times, tell, queue);
    caches.add(names);
    return names;
  }

  private PeerDirectory wrap(String role, PeerDirectory peers) {
    return role.equals("mount") ? new Watched(peers) : peers;
  }

  /** The peers of one mount, whose requests a test counts, holds and changes. */
  private final class Watched implements PeerDirectory {
    private final PeerDirectory peers;
    private final List<BodyCase> unanswered = new ArrayList<>();
    private final List<Runnable> behindOthers = new ArrayList<>();
    private boolean writer;

    Watched(PeerDirectory peers) {
      this.peers = peers;
    }

    @Override
    public Peer peer(String address) {
      return (request, payload, timeoutNs, onReply) -> {
        BodyCase kind = request.getBodyCase();
        sent.merge(kind, 1, Integer::sum);
        unanswered.add(kind);
        Peer.ReplyHandler hear =
            (reply, bytes) -> {
              onAnswered(kind);
              onReply.onReply(tamperReply.apply(reply), bytes);
            };
        Reply forged = forge.apply(request);
        if (forged == null) {
          send(kind, () -> peers.peer(address).call(tampered(request), payload, timeoutNs, hear));
        } else {
          first.host().after(0, "a forged answer", () -> hear.onReply(forged, Payload.EMPTY));
        }
      };
    }

    private void send(BodyCase kind, Runnable call) {
      writer |= kind == BodyCase.APPLY_CHANGES;
      if (holding.contains(kind) && (writer || !holdsOnlyTheWriter)) {
        held.add(call);
      } else if (kind == BodyCase.APPLY_CHANGES && unanswered.contains(batchesWaitFor)) {
        behindOthers.add(call);
      } else {
        call.run();
      }
    }

    private void onAnswered(BodyCase kind) {
      unanswered.remove(kind);
      List<Runnable> waiting = List.copyOf(behindOthers);
      behindOthers.clear();
      waiting.forEach(call -> send(BodyCase.APPLY_CHANGES, call));
    }
  }

  private Request tampered(Request request) {
    Request.Builder changed = request.toBuilder();
    if (request.hasApplyChanges()) {
      changed.getApplyChangesBuilder().getChangesBuilderList().forEach(tamper);
      tamperBatch.accept(changed);
    }
    return changed.build();
  }

  void letGo() {
    holding.clear();
    held.forEach(Runnable::run);
    held.clear();
  }

  void pass(double seconds) {
    long endNs = cluster.time().nowNs() + (long) (seconds * SECOND_NS);
    cluster.await("time to pass", 120, () -> cluster.time().nowNs() >= endNs);
  }

  ErrorCode outcome(MountNode mount, Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  void run(MountNode mount, Applications.Task task) {
    assertThat(outcome(mount, task)).isEqualTo(ErrorCode.OK);
  }

  static ByteString name(String text) {
    return ByteString.copyFromUtf8(text);
  }

  Attributes write(String file) throws Outcome {
    Files.Created made =
        first.vfs().files().create(USER, directory, name(file), 0644, OpenMode.READ_WRITE);
    Applications.write(first, made.handle(), file);
    first.vfs().files().release(made.handle());
    return made.attributes();
  }

  String read(MountNode mount, String file) throws Outcome {
    long inode = mount.vfs().lookup(directory, name(file)).getInode();
    long handle = mount.vfs().files().open(ROOT, inode, OpenMode.READ);
    try {
      return Applications.read(mount, handle);
    } finally {
      mount.vfs().files().release(handle);
    }
  }

  static List<String> list(MountNode mount, long inode) throws Outcome {
    List<String> names = new ArrayList<>();
    long handle = mount.vfs().directories().open(inode);
    mount
        .vfs()
        .directories()
        .read(handle, 2, false, (name, child, type, next, shown) -> names.add(name.toStringUtf8()));
    mount.vfs().directories().release(handle);
    return names;
  }

  void restartMaster() {
    cluster.masters().nodes().get(0).host().crash();
    cluster.masters().nodes().get(0).start();
  }
}
