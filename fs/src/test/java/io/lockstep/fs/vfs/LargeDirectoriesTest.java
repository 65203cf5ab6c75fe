package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.names.CachedEntries;
import io.lockstep.fs.names.LeasedNames;
import io.lockstep.fs.names.NameCache;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WalkReply;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Counts the messages for directories that fill the cache of names, or exceed it. */
class LargeDirectoriesTest {
  private static final long LARGE = 1;
  private static final long SMALL = 2;
  private static final long FIRST_FILE = 100;
  private static final long CACHE_BYTES = 2 << 20;

  /** How many entries fit with their attributes, how many without, and too many. */
  private static final int FITS = 5000;

  private static final int NAMES_FIT = 10_000;
  private static final int TOO_MANY = 20_000;

  private Names names;
  private Lookups lookups;
  private int count;
  private int walks;
  private int pages;

  /** Has the files "0", "1" and so on in each directory, and grants each lease. */
  private final class Master implements MasterPort {
    @Override
    public Reply ask(Request request, long timeoutNs) {
      Reply.Builder reply = Reply.newBuilder().setNames(NamesGrant.newBuilder().setAsked(true));
      if (request.hasWalk()) {
        walks++;
        int index = Integer.parseInt(request.getWalk().getNames(0).toStringUtf8());
        return index < count
            ? reply.setWalk(WalkReply.newBuilder().addFound(file(index))).build()
            : reply.setCode(ErrorCode.NOT_FOUND.number()).build();
      }
      pages++;
      int from = (int) request.getReadDirectory().getCursor();
      int to = Math.min(count, from + request.getReadDirectory().getEntriesMax());
      ReadDirectoryReply.Builder page = reply.getReadDirectoryBuilder().setEnd(to == count);
      for (int i = from; i < to; i++) {
        page.addEntriesBuilder()
            .setName(name(i))
            .setInode(FIRST_FILE + i)
            .setCursor(i + 1)
            .setAttributes(file(i));
      }
      return reply.build();
    }

    @Override
    public Reply mutate(Request.Builder request, long timeoutNs) {
      throw new AssertionError(request);
    }
  }

  private static ByteString name(int index) {
    return ByteString.copyFromUtf8(Integer.toString(index));
  }

  private static Attributes file(int index) {
    return Attributes.newBuilder()
        .setInode(FIRST_FILE + index)
        .setType(FileType.REGULAR)
        .setNlink(1)
        .setSize(index)
        .build();
  }

  private void start(int entries) {
    count = entries;
    ManualAgent time = new ManualAgent();
    names = new Names(time, Times.DEFAULT, request -> {}, null, new NameCache(CACHE_BYTES));
    names.onRenewed(time.nowNs(), 1, List.of());
    MasterCalls master =
        new MasterCalls(new Master(), Threads.of(time), Times.DEFAULT.operationNs(), null);
    lookups = new Lookups(master, new MemoryContents(new MemoryMaster()), names, LARGE);
  }

  private void list() throws Outcome {
    LeasedNames.Listing listing = null;
    for (int cursor = 0; cursor < count; cursor += CachedEntries.PAGE_ENTRIES_MAX) {
      listing = lookups.list(LARGE, cursor, listing).listing();
    }
    pages = 0;
  }

  private boolean exists(long directory, int index) {
    try {
      assertThat(lookups.lookup(directory, name(index))).isEqualTo(file(index));
      return true;
    } catch (Outcome e) {
      assertThat(e.code()).isEqualTo(ErrorCode.NOT_FOUND);
      return false;
    }
  }

  private void stat(IntStream indexes) {
    assertThat(indexes.filter(index -> !exists(LARGE, index))).isEmpty();
  }

  @Test
  void lookupsAtRandomFetchEachPageOnce() {
    start(FITS);
    stat(new Random(1).ints(3 * FITS, 0, FITS));
    assertThat(pages).isEqualTo(FITS / CachedEntries.PAGE_ENTRIES_MAX + 1);
    assertThat(walks).isLessThan(FITS / 10);
  }

  @Test
  void directoryThatIsALittleTooLargeStillAnswersMostLookups() throws Outcome {
    start(7000);
    list();
    stat(new Random(1).ints(count, 0, count));
    assertThat(walks).isBetween(1, count / 3);
  }

  @Test
  void lookupsInTheOrderOfTheListingNeedFewMessagesAtAnySize() throws Outcome {
    start(TOO_MANY);
    list();
    stat(IntStream.range(0, count));
    assertThat(walks + pages).isLessThan(count / 10);
    assertThat(names.entries()).isLessThan(count);
  }

  @Test
  void attributesAreEvictedBeforeNames() throws Outcome {
    start(NAMES_FIT);
    list();
    assertThat(names.attributes(FIRST_FILE)).isNull();
    assertThat(exists(LARGE, count)).isFalse();
    assertThat(walks).isZero();
  }

  @Test
  void absentNamesFetchNoPagesOnceTheNamesDoNotFit() throws Outcome {
    start(TOO_MANY);
    list();
    assertThat(IntStream.range(count, count + 200)).noneMatch(index -> exists(LARGE, index));
    assertThat(pages).isZero();
  }

  @Test
  void largeDirectoryLeavesRoomForOthers() throws Outcome {
    start(TOO_MANY);
    assertThat(exists(SMALL, count)).isFalse();
    list();
    assertThat(names.lookup(SMALL, name(count))).isNotNull();
  }

  @Test
  void smallDirectoriesFillOnlyHalfOfTheCache() throws Outcome {
    start(100);
    for (long directory = SMALL; directory < FIRST_FILE; directory++) {
      lookups.list(directory, 0, null);
    }
    assertThat(names.entries()).isBetween(FITS / 3, FITS / 2);
  }

  @Test
  void packedAttributesEndWithAChangeAndWithTheLease() throws Outcome {
    start(FITS);
    list();
    names.touched(FIRST_FILE);
    assertThat(names.attributes(FIRST_FILE)).isNull();
    assertThat(names.attributes(FIRST_FILE + 1)).isEqualTo(file(1));
    names.cache().onRecall(LARGE, Long.MAX_VALUE);
    assertThat(names.attributes(FIRST_FILE + 2)).isNull();
  }

  @Test
  @Tag("long")
  void mutantThatTrustsAListingAfterEvictionsIsCaught() {
    Patch mutant =
        Patch.of("io.lockstep.fs.names.CachedEntries", "evictedNames == evictedBefore", "true");
    mutant.run(() -> {
      LargeDirectoriesTest test = new LargeDirectoriesTest();
      test.start(TOO_MANY);
      test.list();
      assertThat(test.exists(LARGE, 0)).isFalse();
    });
  }

  @Test
  @Tag("long")
  void mutantThatTakesAnEvictedNameForAbsentIsCaught() throws Outcome {
    assertThat(findsFirstAfterManyCreates()).isTrue();
    Patch mutant =
        Patch.of(
            "io.lockstep.fs.names.CachedEntries",
            "complete = false; } return remove(",
            "} return remove(");
    assertThat(mutant.<Boolean>call(() -> new LargeDirectoriesTest().findsFirstAfterManyCreates()))
        .isFalse();
  }

  private boolean findsFirstAfterManyCreates() throws Outcome {
    start(1);
    list();
    NameCache cache = names.cache();
    for (; count < TOO_MANY; count++) {
      cache.onMade(
          cache.change(false, LARGE),
          LARGE,
          name(count),
          file(count),
          NamesGrant.getDefaultInstance());
    }
    return exists(LARGE, 0);
  }
}
