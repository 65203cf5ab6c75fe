package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.AdvanceAccounts;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LedgerRecord;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.SetQuota;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Sets and removes limits beside links, chown, truncations, reverts, clones and restores. After
 * each entry, {@link AccountAudit} compares every account with a recount (P50).
 */
final class AccountsFuzzTest {
  private static final int SEEDS = Integer.getInteger("seeds", 3);
  private static final int ROUNDS = 25;
  private static final long SEGMENT = Limits.BLOCK_BYTES;

  enum Mutant {
    CHARGES_AHEAD_OF_THE_FIRST_COUNT(
        Patch.of(Ledger.class, "inode < record.getCountedBelow()", "true")),
    CHARGES_NOTHING_DURING_THE_FIRST_COUNT(
        Patch.of(
            Ledger.class,
            "inode < record.getCountedBelow()",
            "record.getCountedBelow() == Accounts.ALL_COUNTED")),
    LEAVES_WHAT_ENTERS_BEHIND_THE_WALK(
        Patch.of(Tagging.class, "maybeTag(child, tagAt(directory));", "")),
    TRUSTS_THE_TAGS_OF_A_REVERT(
        Patch.of(Reverting.class, "change.tagging(volume).beginAnew();", "")),
    LETS_NAMES_CROSS_THE_BORDER(Patch.of(Tagging.class, "tagAt(from) == tagAt(to)", "true")),
    KEEPS_THE_TAG_OF_A_LOST_NAME(
        Patch.of(Tagging.class, "inode.change().setTag(tagAt(parent));", ""));

    private final Patch patch;

    Mutant(Patch patch) {
      this.patch = patch;
    }
  }

  @Test
  @Tag("long")
  void everyAccountEqualsARecountAfterEachEntry() {
    long first = Long.getLong("seed", 1);
    Set<String> met = new TreeSet<>();
    for (long seed = first; seed < first + SEEDS; seed++) {
      System.out.println("AccountsFuzzTest seed " + seed);
      met.addAll(new Run(seed).run());
    }
    assertThat(met).contains("counting", "walking", "settled", "revert", "clone", "restore");
  }

  @ParameterizedTest
  @EnumSource(Mutant.class)
  @Tag("long")
  void randomSeedsKillEachMutant(Mutant mutant) {
    long first = firstSeed(mutant);
    assertThat(mutant.patch.assertCaughtBy(() -> runSeeds(first)))
        .containsAnyOf("equals a recount", "the tag of its path");
  }

  /** The seed that last found the mutant. */
  private static long firstSeed(Mutant mutant) {
    return switch (mutant) {
      case CHARGES_AHEAD_OF_THE_FIRST_COUNT,
          CHARGES_NOTHING_DURING_THE_FIRST_COUNT,
          LETS_NAMES_CROSS_THE_BORDER ->
          1;
      case TRUSTS_THE_TAGS_OF_A_REVERT -> 2;
      case LEAVES_WHAT_ENTERS_BEHIND_THE_WALK -> 4;
      case KEEPS_THE_TAG_OF_A_LOST_NAME -> 16;
    };
  }

  private static void runSeeds(long first) {
    for (long seed = first; seed < first + 40; seed++) {
      System.out.println("AccountsFuzzTest seed " + seed);
      new Run(seed).run();
    }
  }

  /** One cluster. */
  private static final class Run extends RandomUse {
    private final Set<String> met = new TreeSet<>();
    private final List<String> snapshots = new ArrayList<>();
    private long clone;

    Run(long seed) {
      super(seed);
    }

    Set<String> run() {
      // Below level 5, inodes do not enter the index, so the first count scans all volumes.
      volume.raise(random.nextBoolean() ? FeatureLevel.FOURTH : FeatureLevel.FIFTH);
      volume.create(volume.addVolume("other").getRoot(), "foreign", FileType.FIFO);
      change(60);
      volume.raise(FeatureLevel.SIXTH);
      volume.afterEntry = this::audit;
      for (int round = 1; round <= ROUNDS; round++) {
        for (int i = 0; i < 40; i++) {
          changeOnce();
        }
        volume.snapshot("s" + round);
        snapshots.add("s" + round);
        switch (random.nextInt(5)) {
          case 0, 1 -> revert(round);
          case 2 -> cloneOf(round);
          case 3 -> restore(round);
          default -> volume.index(20);
        }
        if (random.nextBoolean()) {
          while (volume.read(state -> new Accounts(state, volume.id).needSteps())) {
            advance(volume.id, 50);
          }
        }
      }
      volume.audit();
      return met;
    }

    private void audit() {
      try (KvStore.Snapshot state = volume.store.snapshot()) {
        AccountAudit.check(state, volume.id);
        AccountAudit.check(state, clone);
        LedgerRecord ledger = new Accounts(state, volume.id).ledger();
        if (ledger.getDirectories() > 0) {
          boolean counted = ledger.getCountedBelow() == Accounts.ALL_COUNTED;
          met.add(ledger.getWalking() ? "walking" : counted ? "settled" : "counting");
        }
      }
    }

    private void changeOnce() {
      int dice = random.nextInt(40);
      if (dice < 2) {
        setLimit();
      } else if (dice < 3 && random.nextInt(4) == 0) {
        removeAllLimits();
      } else if (dice < 9) {
        advance(volume.id, 1 + random.nextInt(8));
      } else if (dice < 14) {
        Request.Builder chown = Request.newBuilder();
        chown
            .getSetAttributesBuilder()
            .setInode(pick(inodes(inode -> !inode.isSegment() && !inode.isDead())))
            .setUid(random.nextInt(4) * 0x5000_0000)
            .setGid(random.nextInt(3));
        volume.mutate(chown);
      } else if (dice < 17) {
        resize();
      } else if (dice < 22) {
        moveOrLink();
      } else if (dice < 24) {
        volume.create(directory(), name(), FileType.DIRECTORY);
      } else {
        change(1);
      }
    }

    private void moveOrLink() {
      long inode = pick(inodes(each -> !each.isSegment() && !each.isDead()));
      Rows.Link from = volume.read(state -> new Rows(state).firstLink(inode));
      if (from == null) {
        return;
      }
      long to =
          random.nextBoolean()
              ? directory()
              : volume.read(state -> new Rows(state).parent(from.directory()));
      Request.Builder request = Request.newBuilder();
      if (random.nextInt(3) == 0) {
        request
            .getLinkInodeBuilder()
            .setInode(inode)
            .setNewParent(to)
            .setNewName(Tree.bytes(name()));
      } else {
        request
            .getRenameEntryBuilder()
            .setParent(from.directory())
            .setName(from.name())
            .setNewParent(to)
            .setNewName(Tree.bytes(name()))
            .setExchange(random.nextInt(4) == 0);
      }
      volume.mutate(request);
    }

    /** Truncates a small file, or gives a large one a segment and perhaps cuts that off again. */
    private void resize() {
      long file = volume.create(directory(), name(), FileType.REGULAR);
      if (file == 0) {
        return;
      }
      volume.write(file, SEGMENT);
      SetAttributes.Builder set = SetAttributes.newBuilder().setInode(file).setSize(7);
      if (random.nextBoolean()) {
        Tree.ok(volume.mutate(Request.newBuilder().setSetAttributes(set)));
        return;
      }
      FileLayout.Builder layout = set.setSize(3 * SEGMENT).getLayoutBuilder().getLayoutBuilder();
      layout.setHeadBytes(SEGMENT).setSegmentBytes(SEGMENT).setFloor(3 * SEGMENT);
      Tree.ok(volume.mutate(Request.newBuilder().setSetAttributes(set)));
      Request.Builder add = Request.newBuilder();
      add.getAddSegmentBuilder().setInode(file).setOffset(SEGMENT);
      volume.write(Tree.ok(volume.mutate(add)).getSegments().getSegments(0).getInode(), 100);
      if (random.nextBoolean()) {
        layout.setFloor(SEGMENT);
        set.setSize(SEGMENT).getLayoutBuilder().setCut(true);
        Tree.ok(volume.mutate(Request.newBuilder().setSetAttributes(set)));
        volume.log(entry().setCollectInodes(CollectInodes.newBuilder().setCutFile(file)));
      }
    }

    private void setLimit() {
      SetQuota.Builder set =
          SetQuota.newBuilder().setMaxBytes(random.nextInt(5) == 0 ? 0 : 1 << 20);
      switch (random.nextInt(8)) {
        case 0 -> set.setUser(0);
        case 1 -> set.setGroup(1).setMaxFiles(random.nextInt(9));
        case 2 -> set.setEachUser(true);
        default -> set.setDirectory(pathOf(directory()));
      }
      set(LoggedVolume.NAME, set);
    }

    private String pathOf(long directory) {
      return volume
          .read(state -> new Rows(state).path(new Rows(state).inode(directory)))
          .toStringUtf8();
    }

    private void removeAllLimits() {
      SetQuota.Builder none = SetQuota.newBuilder().setMaxBytes(0).setMaxFiles(0);
      for (AccountRow row : volume.read(state -> new Accounts(state, volume.id).rows(0, 1000))) {
        if (row.getDirectory() != 0) {
          Tree.ok(set(LoggedVolume.NAME, none.setDirectory(pathOf(row.getDirectory()))));
        }
      }
      set(LoggedVolume.NAME, none.setUser(0));
      set(LoggedVolume.NAME, none.setGroup(1));
      set(LoggedVolume.NAME, none.setEachUser(true));
      assertThat(volume.<Boolean>read(state -> new Accounts(state, volume.id).areKept())).isFalse();
    }

    private Reply set(String name, SetQuota.Builder set) {
      return volume.log(entry().setSetQuota(set.setVolume(name)));
    }

    private void advance(long id, int rowsMax) {
      volume.log(
          entry()
              .setAdvanceAccounts(AdvanceAccounts.newBuilder().setVolume(id).setRowsMax(rowsMax)));
    }

    private void revert(long request) {
      Tree.ok(
          volume.revert(
              pick(snapshots.subList(Math.max(0, snapshots.size() - 4), snapshots.size())),
              request));
      for (List<FileCopy> copies = List.of(); volume.isReverting(); volume.collect(2)) {
        copies.forEach(volume::copy);
        advance(volume.id, 3);
        copies = volume.advance(volume.step(5 + random.nextInt(40)).addAllWhole(copies));
      }
      assertThat(volume.snapshots().getRevert().getPhase()).isEqualTo(RevertRecord.Phase.DONE);
      met.add("revert");
    }

    /** The clone has the tags of its origin, and no limit. It then gets one, and is deleted. */
    private void cloneOf(long request) {
      clone =
          Tree.ok(volume.beginClone(pick(snapshots), "c", request))
              .getClone()
              .getClone()
              .getNewVolume();
      for (List<FileCopy> copies = List.of(); volume.isCloning(); advance(volume.id, 3)) {
        copies.forEach(volume::copy);
        AdvanceClone.Builder step = AdvanceClone.newBuilder().setVolume(clone).setRowsMax(60);
        copies =
            volume
                .log(entry().setAdvanceClone(step.addAllWhole(copies)))
                .getClone()
                .getCopiesList();
      }
      long made = clone;
      assertThat(volume.<Boolean>read(state -> new Accounts(state, made).areKept())).isFalse();
      Tree.ok(set("c", SetQuota.newBuilder().setEachUser(true).setMaxFiles(9)));
      set("c", SetQuota.newBuilder().setDirectory(name()).setMaxFiles(9));
      IntStream.range(0, random.nextInt(12)).forEach(step -> advance(made, 30));
      clone = 0;
      Tree.ok(volume.retireVolume(made));
      volume.removeVolume(made, 100);
      assertThat(volume.read(Accounts::volumes)).doesNotContain(made);
      assertThat(volume.<List<AccountRow>>read(state -> new Accounts(state, made).rows(0, 1)))
          .isEmpty();
      met.add("clone");
    }

    /** As after a restore: the members have other sizes, and files without inodes. */
    private void restore(long term) {
      AdoptObjects.Builder found =
          AdoptObjects.newBuilder().setSet(volume.record(LoggedVolume.NAME).getSets(0));
      List<Long> files =
          new ArrayList<>(
              inodes(inode ->
                  inode.isRegular()
                      && !inode.isDead()
                      && !inode.isSegment()
                      && !inode.hasLayout()));
      files.removeIf(file -> random.nextInt(4) != 0);
      files.forEach(file -> Tree.ok(volume.log(volume.beginKeeping(file))));
      files.add(volume.reserve());
      for (long file : files) {
        found
            .addItemsBuilder()
            .setInode(file)
            .setSize(random.nextInt(50))
            .getTokenBuilder()
            .setTerm(term);
      }
      Tree.ok(volume.log(entry().setAdoptObjects(found)));
      met.add("restore");
    }
  }
}
