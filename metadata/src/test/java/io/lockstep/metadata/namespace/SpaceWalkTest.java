package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.SpaceReport.Item;
import io.lockstep.metadata.namespace.SpaceReport.Listing;
import io.lockstep.metadata.namespace.SpaceReport.Owner;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SurveySpace;
import io.lockstep.wire.message.SurveySpaceReply;
import io.lockstep.wire.message.SurveySpaceReply.Growth;
import io.lockstep.wire.message.VolumeRow;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SpaceWalkTest {
  private static final long HOUR_NS = TimeUnit.HOURS.toNanos(1);

  private final LoggedVolume volume = new LoggedVolume();

  @BeforeEach
  void raise() {
    volume.raise(FeatureLevel.SIXTH);
  }

  static SpaceReport walk(KvReader state, long directory, int stepRows, Runnable between) {
    SpaceWalk walk = SpaceWalk.of(state, directory);
    while (true) {
      long before = walk.rowsRead();
      SpaceReport report = walk.step(stepRows);
      assertThat(walk.rowsRead() - before).isLessThanOrEqualTo(stepRows);
      if (report != null) {
        return report;
      }
      between.run();
    }
  }

  private SpaceReport walk(long directory) {
    return volume.read(state -> walk(state, directory, 100, () -> {}));
  }

  private long directory(long parent, String name) {
    return volume.create(parent, name, FileType.DIRECTORY);
  }

  private long file(long parent, String name, long size) {
    long file = volume.create(parent, name, FileType.REGULAR);
    volume.write(file, size);
    return file;
  }

  private void chown(long inode, int uid, int gid) {
    Request.Builder request = Request.newBuilder();
    request.getSetAttributesBuilder().setInode(inode).setUid(uid).setGid(gid);
    Tree.ok(volume.mutate(request));
  }

  private static List<String> lines(List<Item> items) {
    return items.stream().map(item -> item.name().toStringUtf8() + " " + item.bytes()).toList();
  }

  private static Map<Integer, Usage> byId(List<Owner> owners) {
    return owners.stream().collect(Collectors.toMap(Owner::id, Owner::usage));
  }

  private SpaceQuestion question(VolumeRow.Builder row, String... names) {
    SurveySpace.Builder asked = SurveySpace.newBuilder().setVolume("v");
    List.of(names).forEach(name -> asked.addNames(Tree.bytes(name)));
    return new SpaceQuestion(
        asked.setRowsMax(-1).setOwnersMax(-1).build(), row.setRoot(volume.root).build());
  }

  private SurveySpaceReply answer(SpaceReport report, SpaceHistory history, long nowNs) {
    SpaceQuestion question = question(VolumeRow.newBuilder());
    return volume.read(
        state -> question.answer(state, report, volume.root, history, nowNs).build());
  }

  /** The volume is changed between any two steps, by renames, links and all else. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void everySumEqualsARecountOfThePinnedState(long seed) {
    RandomUse use = new RandomUse(seed);
    LoggedVolume used = use.volume;
    used.raise(FeatureLevel.SIXTH);
    used.addVolume("other");
    for (int round = 0; round < 6; round++) {
      use.change(40);
      if (round % 2 == 1) {
        used.snapshot("s" + round);
        used.index(1000);
      }
      for (long inode : use.inodes(inode -> !inode.isDead() && use.random.nextInt(4) == 0)) {
        Request.Builder chown = Request.newBuilder();
        chown.getSetAttributesBuilder().setInode(inode).setUid(use.random.nextInt(5) - 2);
        used.mutate(chown);
      }
      try (KvStore.Snapshot state = used.store.snapshot()) {
        SpaceReport report = walk(state, used.root, 1 + round * round, () -> use.change(1));
        assertEqualsRecount(report, state, used);
      }
    }
  }

  static void assertEqualsRecount(SpaceReport report, KvReader state, LoggedVolume used) {
    Map<Integer, Usage> users = new HashMap<>();
    long[] named = {0, 0};
    state.scan(
        Keys.of(KeyLayout.INODE),
        (key, value) -> {
          Inode inode = Inode.decode(value);
          Usage charge = inode.usage().minus(inode.exempt());
          if (inode.volume() == used.id && !charge.equals(Usage.NONE)) {
            users.merge(inode.uid(), charge, Usage::plus);
            named[0] += inode.isDead() ? 0 : charge.bytes();
            named[1] += new Rows(state).parents(inode.id()).size();
          }
          return true;
        });
    Item total = report.listings.get(used.root).self();
    assertThat(List.of(total.bytes(), total.files())).containsExactly(named[0], named[1]);
    assertThat(byId(report.whole.users())).isEqualTo(users);
    Usage charged = used.namespace.charged(state, used.id);
    assertThat(report.whole.groups().stream().map(Owner::usage).reduce(Usage::plus))
        .contains(charged);
    assertThat(charged.bytes() + report.whole.snapshotBytes() + report.whole.deletedBytes())
        .isEqualTo(used.namespace.usage(state, used.id).bytes());
  }

  @Test
  void linksShareTheirFileWhichCountsOnceForItsOwner() {
    long a = directory(volume.root, "a");
    long b = directory(volume.root, "b");
    long file = file(a, "x", 1000);
    chown(file, 7, 8);
    for (String name : List.of("y", "z")) {
      Request.Builder link = Request.newBuilder();
      link.getLinkInodeBuilder().setInode(file).setNewParent(b).setNewName(Tree.bytes(name));
      Tree.ok(volume.mutate(link));
    }
    SpaceReport report = walk(volume.root);
    Listing root = report.listings.get(volume.root);
    assertThat(lines(root.entries())).containsExactly("b 666", "a 334");
    assertThat(root.largestFiles()).map(Item::bytes).containsExactly(1000L);
    assertThat(report.whole.users().get(0)).isEqualTo(new Owner(7, new Usage(1, 1000)));
    assertThat(report.whole.groups().get(0)).isEqualTo(new Owner(8, new Usage(1, 1000)));
    assertThat(lines(walk(b).listings.get(b).entries())).containsExactly("y 333", "z 333");
  }

  @Test
  void deletedFilesAndThoseOfSnapshotsCountApart() {
    file(volume.root, "stays", 5);
    file(volume.root, "kept", 300);
    volume.snapshot("s");
    volume.remove(volume.root, "kept", false);
    volume.collect(100);
    file(volume.root, "open", 20);
    volume.remove(volume.root, "open", false);
    SpaceReport report = walk(volume.root);
    SurveySpaceReply answer = answer(report, SpaceHistory.EMPTY, 0);
    assertThat(answer.getTotal().getBytes()).isEqualTo(5);
    assertThat(answer.getWhole().getSnapshotBytes()).isEqualTo(300);
    assertThat(answer.getWhole().getDeletedBytes()).isEqualTo(20);
    SpaceQuestion measured = question(VolumeRow.newBuilder().setChargedBytes(5).setTakenBytes(105));
    SurveySpaceReply.Builder shared =
        volume.read(state -> measured.answer(state, report, volume.root, SpaceHistory.EMPTY, 0));
    assertThat(shared.getWhole().getSnapshotBytes()).isEqualTo(100);
  }

  @Test
  @Tag("long")
  void deepTreeCountsWholeAndKeepsOnlyItsUpperLevels() {
    long here = volume.root;
    for (int depth = 0; depth < 6000; depth++) {
      // The listing has the newest entry first, so the walk finds this file on its way up.
      file(here, "f", 1);
      here = directory(here, "d");
    }
    file(here, "bottom", 1_000_000);
    SpaceReport report = walk(volume.root);
    assertThat(lines(report.listings.get(volume.root).entries()))
        .containsExactly("d 1005999", "f 1");
    assertThat(report.listings).hasSize(SpaceWalk.DEPTH_MAX + 1);
    assertThat(answer(report, SpaceHistory.EMPTY, 0).getLargestFiles(0).getName().toStringUtf8())
        .startsWith("...")
        .endsWith("/d/bottom");
  }

  @Test
  @Tag("long")
  void hugeDirectoryIsListedWithBoundedRowsAndOwners() {
    long huge = directory(volume.root, "huge");
    long small = directory(volume.root, "small");
    int count = OwnerCount.OWNERS_MAX + 5;
    for (int i = 1; i <= count; i++) {
      chown(file(huge, "f" + i, i), i, 0);
    }
    SpaceReport report = walk(volume.root);
    assertThat(report.lists(small)).isFalse();
    Listing listing = report.listings.get(huge);
    assertThat(listing.entryCount()).isEqualTo(count);
    assertThat(listing.self().bytes()).isEqualTo(count * (count + 1L) / 2);
    assertThat(lines(listing.entries()))
        .hasSize(SpaceReport.ROWS_MAX)
        .startsWith("f" + count + " " + count);
    assertThat(report.whole.users()).hasSize(OwnerCount.OWNERS_MAX);
    assertThat(report.whole.ownersMissing()).isTrue();
    assertThat(report.heapBytes()).isLessThan(1 << 20);
  }

  @Test
  void growthIsToldAgainstTheNewestSizesThatAreADayOld() {
    long runs = directory(volume.root, "runs");
    long log = file(runs, "log", 0);
    SpaceHistory history = SpaceHistory.EMPTY;
    for (int hour = 0; hour <= 50; hour++) {
      volume.write(log, 100 + hour);
      SpaceReport report = walk(volume.root);
      history = history.with(report, hour * HOUR_NS);
      SurveySpaceReply answer = answer(report, history, hour * HOUR_NS);
      long hours = hour < 24 ? hour : 24 + hour % 6;
      assertThat(answer.getGrowthMs()).isEqualTo(TimeUnit.HOURS.toMillis(hours));
      assertThat(answer.getEntries(0).hasGrowth()).isEqualTo(hour > 0);
      assertThat(
              List.of(
                  answer.getEntries(0).getGrowth(),
                  answer.getLargestFiles(0).getGrowth(),
                  answer.getWhole().getUsers(0).getGrowth()))
          .containsOnly(Growth.newBuilder().setBytes(hours).build());
      assertThat(history.heapBytes()).isLessThanOrEqualTo(6 * report.whole.sizes().heapBytes());
    }
  }

  @Test
  void growthOfWhatWasTooSmallToRememberIsALowerBound() {
    Largest<KnownSizes.Sized> largest = KnownSizes.collector();
    for (int id = 1; id <= KnownSizes.COUNT_MAX + 10; id++) {
      largest.offer(new KnownSizes.Sized(id, id));
    }
    KnownSizes sizes = new KnownSizes(largest);
    assertThat(sizes.growth(20, 5)).contains(Growth.newBuilder().setBytes(-15).build());
    assertThat(sizes.growth(3, 111))
        .contains(Growth.newBuilder().setBytes(100).setAtLeast(true).build());
    assertThat(sizes.growth(3, 11)).isEmpty();
  }

  @Test
  void wrongPathSaysWhatWasFound() {
    file(directory(volume.root, "a\n"), "f", 1);
    try (KvStore.Snapshot state = volume.store.snapshot()) {
      assertThatThrownBy(() -> question(VolumeRow.newBuilder(), "a\n", "g").directory(state))
          .hasMessageContaining("v/a\\x0a has no \"g\"");
      assertThatThrownBy(() -> question(VolumeRow.newBuilder(), "a\n", "f", "g").directory(state))
          .hasMessageContaining("\"f\" in v/a\\x0a is a file, not a directory");
    }
  }
}
