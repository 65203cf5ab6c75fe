package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request.BodyCase;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;

/**
 * A simulated cluster in which one mount reads what another has written (P20), with a model of the
 * reader's kernel pages. Confined to the thread of the simulation.
 */
abstract class ReadersCase {
  static final Caller ROOT = Caller.getDefaultInstance();

  /** Requests of the reader, without its renewals. */
  final Map<BodyCase, Integer> sent = new EnumMap<>(BodyCase.class);

  /** The reader's kernel has this text of each inode. */
  final Map<Long, String> pages = new HashMap<>();

  /** Answers to the reader's requests of this kind wait in {@link #held}. */
  BodyCase holding = BodyCase.BODY_NOT_SET;

  final List<Runnable> held = new ArrayList<>();
  UnaryOperator<Reply> tamperReply = reply -> reply;
  Predicate<Push> arrives = push -> true;
  Variants variants = Variants.production();
  Cluster cluster;
  Applications applications;
  MountNode reader;
  MountNode writer;
  long root;
  private boolean wrapped;

  @AfterEach
  void close() {
    if (cluster != null) {
      cluster.close();
    }
  }

  /** Starts the cluster of a test, and returns whether it behaves well. */
  interface Scene<T> extends Serializable {
    boolean holds(T test);
  }

  /** Plays the scene twice, each time in a new test: with production, and with the mutant. */
  static <T extends ReadersCase> void holdsOnlyWithout(
      Patch mutant, Patch.Question<T> newTest, Scene<T> scene) throws Exception {
    assertThat(play(newTest.ask(), scene)).as("production").isTrue();
    assertBreaks(mutant, newTest, scene);
  }

  static <T extends ReadersCase> void assertBreaks(
      Patch mutant, Patch.Question<T> newTest, Scene<T> scene) {
    assertThat(mutant.<Boolean>call(() -> play(newTest.ask(), scene))).as("mutant").isFalse();
  }

  private static <T extends ReadersCase> boolean play(T test, Scene<T> scene) {
    try {
      return scene.holds(test);
    } finally {
      test.close();
    }
  }

  void start() {
    start(CoherenceRules.PRODUCTION);
  }

  void start(CoherenceRules rules) {
    EagerLockHooks hooks =
        new EagerLockHooks() {
          @Override
          public CoherenceRules coherence() {
            return rules;
          }
        };
    cluster =
        new Cluster(
            1,
            3,
            2,
            variants
                .withPeers(this::wrap)
                .withLeases(mount -> hooks)
                .withPushes(push -> arrives.test(push)));
    cluster.start();
    applications = new Applications(cluster);
    reader = cluster.mounts().get(0);
    writer = cluster.mounts().get(1);
    root = reader.vfs().options().root();
    reader.cacheDropper((inode, waiting, dropped) -> {
      pages.remove(inode);
      dropped.run();
    });
    pass(2);
    sent.clear();
  }

  private PeerDirectory wrap(String role, PeerDirectory peers) {
    if (!role.equals("mount") || wrapped) {
      return peers;
    }
    wrapped = true;
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          if (!request.hasRenewSession()) {
            sent.merge(request.getBodyCase(), 1, Integer::sum);
          }
          peers
              .peer(address)
              .call(
                  request,
                  payload,
                  timeoutNs,
                  (reply, bytes) -> {
                    Runnable hear = () -> onReply.onReply(tamperReply.apply(reply), bytes);
                    if (request.getBodyCase() == holding) {
                      held.add(hear);
                    } else {
                      hear.run();
                    }
                  });
        };
  }

  void letGo() {
    holding = BodyCase.BODY_NOT_SET;
    held.forEach(Runnable::run);
    held.clear();
  }

  void pass(double seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + (long) (seconds * 1e9));
  }

  interface Call<T> {
    T run() throws Outcome;
  }

  /** Begins a call on a mount. The result waits for its end. */
  <T> Supplier<T> begin(MountNode mount, Call<T> call) {
    CompletableFuture<T> result = new CompletableFuture<>();
    applications.on(
        mount,
        () -> {
          try {
            result.complete(call.run());
          } catch (Outcome e) {
            result.completeExceptionally(e);
          }
        });
    return () -> {
      cluster.await("a call", 60, result::isDone);
      return result.join();
    };
  }

  <T> T on(MountNode mount, Call<T> call) {
    return begin(mount, call).get();
  }

  /** Creates or overwrites a file, and returns its inode. */
  long write(MountNode mount, long directory, String name, String text) {
    return on(
        mount,
        () -> {
          Files.Created file =
              mount
                  .vfs()
                  .files()
                  .create(ROOT, directory, BehindCase.name(name), 0644, OpenMode.READ_WRITE);
          Applications.write(mount, file.handle(), text);
          mount.vfs().files().release(file.handle());
          return file.attributes().getInode();
        });
  }

  /** On a fiber of the reader, like the two that follow. */
  long open(long inode, OpenMode mode) throws Outcome {
    long handle = reader.vfs().files().open(ROOT, inode, mode);
    if (!reader.vfs().files().tryKeepPages(handle)) {
      pages.remove(inode);
    }
    return handle;
  }

  String read(long handle) throws Outcome {
    long inode = reader.vfs().files().inode(handle);
    if (!pages.containsKey(inode)) {
      pages.put(inode, Applications.read(reader, handle));
    }
    return pages.get(inode);
  }

  String cat(long inode) throws Outcome {
    long handle = open(inode, OpenMode.READ);
    String text = read(handle);
    reader.vfs().files().release(handle);
    return text;
  }
}
