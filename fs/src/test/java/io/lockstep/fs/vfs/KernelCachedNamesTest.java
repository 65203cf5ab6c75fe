package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.names.KernelCachedNames;
import io.lockstep.fs.names.NameCache;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RecallNames;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests with a model of the kernel that it never uses a name that another mount has removed. */
class KernelCachedNamesTest {
  private static final long PARENT = 10;
  private static final long OTHER_PARENT = 11;
  private static final Attributes CHILD = directory(20);
  private static final ByteString X = ByteString.copyFromUtf8("x");
  private static final int THREAD = 7;
  private static final int OTHER_THREAD = 8;

  private final ManualAgent time = new ManualAgent();

  /** The directories whose attributes the kernel keeps. */
  private final Set<Long> keptAttributes = new HashSet<>();

  /** By parent: until when the kernel keeps the name of the child. */
  private final Map<Long, Long> keptUntilNs = new HashMap<>();

  /** Where the master has the child; 0 = nowhere. */
  private long place = PARENT;

  private int lookupsAsked;
  private Names names;
  private Lookups lookups;
  private KernelCacheTimeouts cacheTimeouts;

  private static Attributes directory(long inode) {
    return Attributes.newBuilder().setInode(inode).setType(FileType.DIRECTORY).setNlink(2).build();
  }

  /** Grants every lease. */
  private final class Master implements MasterPort {
    @Override
    public Reply ask(Request request, long timeoutNs) throws Outcome {
      Reply.Builder reply = Reply.newBuilder();
      reply.getNamesBuilder().setAsked(true).setFound(true);
      if (request.hasGetAttributes()) {
        reply
            .getAttributesBuilder()
            .setAttributes(directory(request.getGetAttributes().getInode()));
      } else if (request.getWalk().getInode() == place) {
        reply.getWalkBuilder().addFound(CHILD);
      } else {
        throw new Outcome(ErrorCode.NOT_FOUND, "no such name");
      }
      return reply.build();
    }

    @Override
    public Reply mutate(Request.Builder request, long timeoutNs) {
      throw new AssertionError(request);
    }
  }

  private void start() {
    names = new Names(time, Times.DEFAULT, request -> {}, null, new NameCache(1 << 20));
    names.onRenewed(time.nowNs(), 1, List.of());
    Waits passing =
        (future, timeoutNs) -> {
          time.advance(TimeUnit.NANOSECONDS.toMillis(timeoutNs));
          return false;
        };
    Threads threads = new Threads(time, passing, (name, loop) -> {});
    MasterCalls master = new MasterCalls(new Master(), threads, Times.DEFAULT.operationNs(), null);
    Contents contents = new MemoryContents(new MemoryMaster());
    lookups = new Lookups(master, contents, names, PARENT);
    cacheTimeouts = new KernelCacheTimeouts(names, lookups, threads);
    cacheTimeouts.onOutdated(keptAttributes::remove);
  }

  /** Whether the kernel finds the child in this parent. */
  private boolean walk(int thread, long parent) throws Outcome {
    if (!keptAttributes.contains(parent)) {
      cacheTimeouts.onQuestion(thread);
      cacheTimeouts.awaitRightNames(parent);
      showAttributes(parent);
    }
    if (keptUntilNs.getOrDefault(parent, time.nowNs()) > time.nowNs()) {
      return true;
    }
    lookupsAsked++;
    cacheTimeouts.onQuestion(thread);
    try {
      long lentNs = cacheTimeouts.lendName(thread, parent, X, lookups.lookup(parent, X));
      keptUntilNs.put(parent, time.nowNs() + lentNs);
      return true;
    } catch (Outcome e) {
      return false;
    }
  }

  private void showAttributes(long directory) throws Outcome {
    if (cacheTimeouts.lend(lookups.attributes(directory)) > 0) {
      keptAttributes.add(directory);
    }
  }

  /** Afterwards the kernel has the answer that lends the name. */
  private void lend() throws Outcome {
    start();
    walk(THREAD, PARENT);
    assertThat(keptUntilNs).as("one lookup lends nothing").containsEntry(PARENT, time.nowNs());
    cacheTimeouts.onPassed(CHILD.getInode());
    walk(THREAD, PARENT);
    assertThat(keptUntilNs.get(PARENT)).isGreaterThan(time.nowNs());
  }

  private void recall(long directory) {
    RecallNames.Builder recall =
        RecallNames.newBuilder().setDirectory(directory).setLease(Long.MAX_VALUE);
    names.onPush(Push.newBuilder().setRecallNames(recall).build());
  }

  private void removeElsewhere() {
    long parent = place;
    place = 0;
    recall(parent);
  }

  @Test
  void busyNameCostsNoLookup() throws Outcome {
    lend();
    time.advance(90);
    assertThat(walk(OTHER_THREAD, PARENT)).isTrue();
    assertThat(lookupsAsked).isEqualTo(2);
  }

  @Test
  void lockMadeByMkdirChangesHandsWithoutAWait() throws Outcome {
    start();
    walk(THREAD, PARENT);
    walk(THREAD, PARENT);
    assertThat(waitAfterRemovalMs()).isZero();
  }

  @Test
  @Tag("long")
  void mutantThatLendsABareDirectoryIsCaught() {
    Patch.of(KernelCachedNames.class, "if (!passed", "if (false")
        .assertCaughtBy(
            () -> new KernelCachedNamesTest().lockMadeByMkdirChangesHandsWithoutAWait());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyALivingThreadCanTakeItsNameLate(boolean lives) throws Outcome {
    lend();
    cacheTimeouts.watchThreads(thread -> lives);
    assertThat(waitAfterRemovalMs()).isEqualTo(lives ? 2150 : 150);
  }

  @Test
  @Tag("long")
  void mutantThatTakesSilenceForAnExitIsCaught() {
    Patch.of(KernelCacheTimeouts.class, "!exists.test(thread)", "true")
        .assertCaughtBy(
            () -> new KernelCachedNamesTest().onlyALivingThreadCanTakeItsNameLate(true));
  }

  private long waitAfterRemovalMs() throws Outcome {
    long startNs = time.nowNs();
    removeElsewhere();
    assertThat(walk(OTHER_THREAD, PARENT)).isFalse();
    return TimeUnit.NANOSECONDS.toMillis(time.nowNs() - startNs);
  }

  @Test
  void changeOfAnotherNameMakesNobodyWait() throws Outcome {
    lend();
    long startNs = time.nowNs();
    recall(PARENT);
    assertThat(walk(THREAD, PARENT)).isTrue();
    assertThat(time.nowNs()).isEqualTo(startNs);
  }

  @Test
  void ownRmdirMakesNobodyWait() throws Outcome {
    lend();
    long startNs = time.nowNs();
    removeElsewhere();
    cacheTimeouts.onRemoved(PARENT, X);
    cacheTimeouts.awaitRightNames(PARENT);
    assertThat(time.nowNs()).isEqualTo(startNs);
  }

  @Test
  void walkWaitsUntilARemovedNameHasRunOut() throws Outcome {
    lend();
    long startNs = time.nowNs();
    removeElsewhere();
    assertThat(walk(THREAD, PARENT)).isFalse();
    assertThat(TimeUnit.NANOSECONDS.toMillis(time.nowNs() - startNs)).isEqualTo(150);
  }

  @Test
  @Tag("long")
  void mutantThatDoesNotWaitIsCaught() {
    Patch mutant = Patch.of(KernelCacheTimeouts.class, "while (!isCached(name)", "while (false");
    mutant.run(() -> {
      KernelCachedNamesTest test = new KernelCachedNamesTest();
      test.lend();
      test.removeElsewhere();
      assertThat(test.walk(THREAD, PARENT)).isTrue();
    });
  }

  @Test
  void lookupOfTheParentDoesNotLetAWalkPass() throws Outcome {
    assertThat(isFoundAfterALookupOfItsParent()).isFalse();
  }

  @Test
  @Tag("long")
  void mutantThatLendsTheAttributesOfSuchAParentIsCaught() {
    Patch mutant = Patch.of(KernelCacheTimeouts.class, "&& areCached(shown.getInode())", "");
    assertThat(
            mutant.<Boolean>call(
                () -> new KernelCachedNamesTest().isFoundAfterALookupOfItsParent()))
        .isTrue();
  }

  private boolean isFoundAfterALookupOfItsParent() throws Outcome {
    lend();
    removeElsewhere();
    showAttributes(PARENT);
    return walk(THREAD, PARENT);
  }

  @Test
  void nameThatItsThreadTakesLateLastsLonger() throws Outcome {
    assertThat(isFoundAfterALateAnswer()).isFalse();
  }

  @Test
  @Tag("long")
  void mutantThatCountsFromTheAnswerIsCaught() {
    Patch mutant = Patch.of("io.lockstep.fs.names.KernelCachedNames", "nowNs + WAKING_NS", "nowNs");
    assertThat(mutant.<Boolean>call(() -> new KernelCachedNamesTest().isFoundAfterALateAnswer()))
        .isTrue();
  }

  private boolean isFoundAfterALateAnswer() throws Outcome {
    lend();
    time.advance(500);
    keptUntilNs.put(PARENT, time.nowNs() + KernelCachedNames.LENT_NS);
    removeElsewhere();
    return walk(OTHER_THREAD, PARENT);
  }

  @Test
  void nameThatThisMountHasMovedIsGuardedInItsNewPlace() throws Outcome {
    assertThat(isFoundAfterAnOwnMove()).isFalse();
  }

  @Test
  @Tag("long")
  void mutantThatForgetsAMovedNameIsCaught() {
    Patch mutant =
        Patch.of("io.lockstep.fs.names.KernelCachedNames", "source || exchange", "false");
    assertThat(mutant.<Boolean>call(() -> new KernelCachedNamesTest().isFoundAfterAnOwnMove()))
        .isTrue();
  }

  /** The other mount is so quick that the answer to the rename has not arrived yet. */
  private boolean isFoundAfterAnOwnMove() throws Outcome {
    lend();
    cacheTimeouts.beginRename(PARENT, X, OTHER_PARENT, X, RenameMode.PLAIN);
    return isFoundAfterItWasMovedAndRemoved();
  }

  private boolean isFoundAfterItWasMovedAndRemoved() throws Outcome {
    place = OTHER_PARENT;
    keptUntilNs.put(place, keptUntilNs.remove(PARENT));
    removeElsewhere();
    return walk(THREAD, OTHER_PARENT);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nameStaysGuardedAfterAnOwnRenameOrExchange(boolean exchange) throws Outcome {
    lend();
    KernelCacheTimeouts.Rename rename =
        exchange
            ? cacheTimeouts.beginRename(
                OTHER_PARENT, X, PARENT, X, new RenameMode(false, true, false))
            : cacheTimeouts.beginRename(PARENT, X, OTHER_PARENT, X, RenameMode.PLAIN);
    rename.end(true);
    assertThat(isFoundAfterItWasMovedAndRemoved()).isFalse();
  }

  @Test
  void nameThatALookupMovesUnderALateThreadIsGuardedInItsNewPlace() throws Outcome {
    lend();
    cacheTimeouts.onFound(OTHER_PARENT, X, CHILD.getInode());
    assertThat(isFoundAfterItWasMovedAndRemoved()).isFalse();
  }

  @Test
  void ownRenameMakesNobodyWaitWhetherItSucceedsOrNot() throws Outcome {
    lend();
    long startNs = time.nowNs();
    cacheTimeouts.beginRename(PARENT, X, OTHER_PARENT, X, RenameMode.PLAIN).end(false);
    cacheTimeouts.awaitRightNames(OTHER_PARENT);
    KernelCacheTimeouts.Rename rename =
        cacheTimeouts.beginRename(PARENT, X, OTHER_PARENT, X, RenameMode.PLAIN);
    assertThat(cacheTimeouts.lendName(THREAD, PARENT, X, CHILD)).as("during the rename").isZero();
    place = OTHER_PARENT;
    recall(PARENT);
    rename.end(true);
    cacheTimeouts.awaitRightNames(PARENT);
    cacheTimeouts.awaitRightNames(OTHER_PARENT);
    assertThat(time.nowNs()).isEqualTo(startNs);
  }
}
