package io.lockstep.fs.names;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.RenameEntryReply;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** What the name cache answers, when it has to be silent, and what a recall takes from it. */
class NameCacheTest {
  private static final long D = 10;
  private static final long E = 11;
  private static final long FILE = 20;
  private static final ByteString X = ByteString.copyFromUtf8("x");
  private static final ByteString Y = ByteString.copyFromUtf8("y");
  private static final NamesGrant NOTHING = NamesGrant.getDefaultInstance();
  private static final NamesGrant ASKED = NamesGrant.newBuilder().setAsked(true).build();
  private static final NamesGrant FOUND = NamesGrant.newBuilder().setFound(true).build();

  private NameCache cache = new NameCache(1 << 20);

  private void make() {
    cache = new NameCache(1 << 20);
  }

  private static Attributes file(long inode, int mode) {
    return Attributes.newBuilder()
        .setInode(inode)
        .setType(FileType.REGULAR)
        .setNlink(1)
        .setMode(mode)
        .build();
  }

  private static Attributes directory(long inode, int nlink) {
    return Attributes.newBuilder()
        .setInode(inode)
        .setType(FileType.DIRECTORY)
        .setNlink(nlink)
        .build();
  }

  /** Leases the directory by looking a name up in it. */
  private void walked(long inode, ByteString name, Attributes found) {
    cache.onWalked(cache.ask(inode, true, true), name, found, ASKED);
  }

  private Attributes looked(long inode, ByteString name) {
    NameCache.Found found = cache.lookup(inode, name);
    assertThat(found).as("known").isNotNull();
    return found.attributes();
  }

  private static ReadDirectoryReply page(boolean end, Attributes... files) {
    ReadDirectoryReply.Builder page = ReadDirectoryReply.newBuilder().setEnd(end);
    for (Attributes file : files) {
      page.addEntries(
          DirectoryEntry.newBuilder()
              .setName(ByteString.copyFromUtf8("f" + file.getInode()))
              .setInode(file.getInode())
              .setType(file.getType())
              .setAttributes(file));
    }
    return page.build();
  }

  @Test
  void namesAndAbsentNamesAreAnsweredUnderALease() {
    walked(D, X, file(FILE, 1));
    walked(D, Y, null);
    assertThat(looked(D, X)).isEqualTo(file(FILE, 1));
    assertThat(looked(D, Y)).isNull();
    assertThat(cache.attributes(FILE)).isEqualTo(file(FILE, 1));
    assertThat(cache.lookup(E, X)).isNull();
  }

  @Test
  void withoutAGrantNothingIsKept() {
    cache.onWalked(cache.ask(D, true, true), X, file(FILE, 1), NOTHING);
    assertThat(cache.lookup(D, X)).isNull();
    assertThat(cache.attributes(FILE)).isNull();
  }

  @Test
  void leaseThatIsHeldIsNotProposedAgain() {
    assertThat(cache.ask(D, true, false).lease).isPositive();
    walked(D, X, null);
    assertThat(cache.ask(D, true, false).lease).isZero();
    assertThat(cache.ask(E, false, false).lease).isZero();
  }

  @Test
  void recallTakesEverythingOfTheDirectory() {
    PendingLookup ask = cache.ask(D, true, true);
    cache.onWalked(ask, X, file(FILE, 1), ASKED);
    cache.onRecall(D, ask.lease - 1);
    assertThat(cache.lookup(D, X)).as("an older lease was recalled").isNotNull();
    cache.onRecall(D, ask.lease);
    assertThat(cache.lookup(D, X)).isNull();
    assertThat(cache.attributes(FILE)).isNull();
    assertThat(cache.entries()).isZero();
  }

  @Test
  void newDirectoryWhoseRecallCameFirstIsNotKept() {
    PendingMutation mkdir = cache.change(true, D);
    cache.onRecall(E, mkdir.ask.foundLease);
    cache.onMade(mkdir, D, X, directory(E, 2), FOUND.toBuilder().setFoundEmpty(true).build());
    assertThat(cache.lookup(E, Y)).isNull();
  }

  @Test
  void grantThatARecallHasOvertakenIsVoid() {
    assertThat(knowsAfterOvertakingRecall()).isFalse();
  }

  @Test
  void mutantThatTakesAGrantAfterItsRecallIsCaught() {
    Patch mutant = Patch.of(LookupResults.class, "lease <= names.recalled(inode)", "false");
    assertThat(mutant.<Boolean>call(() -> new NameCacheTest().knowsAfterOvertakingRecall()))
        .isTrue();
  }

  private boolean knowsAfterOvertakingRecall() {
    PendingLookup ask = cache.ask(D, true, true);
    cache.onRecall(D, ask.lease);
    // The name was absent when the master read it; another mount has made it since.
    cache.onWalked(ask, X, null, ASKED);
    return cache.lookup(D, X) != null;
  }

  @Test
  void recallOfAFoundDirectoryMayOvertakeItsGrantToo() {
    PendingLookup ask = cache.ask(D, true, true);
    cache.onRecall(E, ask.foundLease);
    cache.onWalked(ask, X, directory(E, 2), FOUND);
    assertThat(cache.attributes(E)).isNull();
  }

  @Test
  void questionsFromBeforeAClearBringNothing() {
    PendingLookup ask = cache.ask(D, true, true);
    cache.clear(false);
    cache.onWalked(ask, X, file(FILE, 1), ASKED);
    assertThat(cache.lookup(D, X)).isNull();
  }

  @Test
  void attributesOfLinkedAndOfForeignFilesAreNotKept() {
    walked(D, X, file(FILE, 1).toBuilder().setNlink(2).build());
    assertThat(cache.lookup(D, X)).isNull();
    cache.onWalked(
        cache.ask(D, true, true), Y, file(21, 1), ASKED.toBuilder().setHeldElsewhere(true).build());
    assertThat(cache.lookup(D, Y)).isNull();
    assertThat(cache.attributes(21)).isNull();
  }

  @Test
  void mutantThatKeepsALinkedFileWithoutItsParentsIsCaught() {
    Patch.of(LeasedNames.class, "attributes.getNlink() != 1", "false")
        .assertCaughtBy(() -> new NameCacheTest().attributesOfLinkedAndOfForeignFilesAreNotKept());
  }

  @Test
  void linkedFileIsNotKeptIfAChangeInOneOfItsDirectoriesHasAnUnknownOutcome() {
    Attributes linked = file(FILE, 1).toBuilder().setNlink(2).addParents(D).addParents(E).build();
    walked(D, X, linked);
    assertThat(looked(D, X)).isEqualTo(linked);
    cache.onUnknown(cache.change(false, E));
    assertThat(cache.lookup(D, X)).isNull();
    walked(D, X, linked);
    assertThat(cache.lookup(D, X)).as("it may be executed yet").isNull();
    cache.clear(true);
    walked(D, X, linked);
    assertThat(looked(D, X)).isEqualTo(linked);
  }

  @Test
  void mutantThatKeepsSuchAFileIsCaught() {
    Patch.of(LeasedNames.class, "Collections.disjoint(inDoubt, parents)", "true")
        .assertCaughtBy(() ->
            new NameCacheTest()
                .linkedFileIsNotKeptIfAChangeInOneOfItsDirectoriesHasAnUnknownOutcome());
  }

  @Test
  void linkedFileIsKeptAfterAnUnknownOutcomeElsewhere() {
    Attributes linked = file(FILE, 1).toBuilder().setNlink(2).addParents(D).addParents(E).build();
    cache.onUnknown(cache.change(false, 99));
    walked(D, X, linked);
    assertThat(looked(D, X)).isEqualTo(linked);
  }

  @Test
  void wholeListingKnowsWhatIsNotThere() {
    PendingLookup first = cache.ask(D, true, false);
    LeasedNames.Listing listing = cache.onListed(first, null, 0, page(false, file(1, 7)), ASKED);
    assertThat(cache.lookup(D, X)).isNull();
    PendingLookup second = cache.ask(D, true, false);
    cache.onListed(second, listing, 1, page(true, file(2, 7)), NOTHING);
    assertThat(looked(D, X)).isNull();
    assertThat(looked(D, ByteString.copyFromUtf8("f2"))).isEqualTo(file(2, 7));
  }

  @Test
  void ownChangeEndsAKeptListing() {
    assertThat(listingAfterACreate()).isNull();
  }

  @Test
  void mutantThatKeepsAListingAfterAChangeIsCaught() {
    Patch mutant = Patch.of(MutationResults.class, "known.listing = null;", "");
    mutant.run(() -> {
      NameCacheTest test = new NameCacheTest();
      assertThat(test.listingAfterACreate().getEntriesCount())
          .as("the new file is missing")
          .isOne();
    });
  }

  private ReadDirectoryReply listingAfterACreate() {
    cache.onListed(cache.ask(D, true, false), null, 0, page(true, file(1, 7)), ASKED);
    assertThat(cache.listing(D).getEntriesCount()).isOne();
    cache.onMade(cache.change(false, D), D, X, file(FILE, 7), NOTHING);
    return cache.listing(D);
  }

  @Test
  void keptListingIsNotUsedIfItsDirectoryMayHaveMoved() {
    long parent = 99;
    ReadDirectoryReply page = page(true).toBuilder().setParent(parent).build();
    cache.onListed(cache.ask(D, true, false), null, 0, page, ASKED);
    assertThat(cache.listing(D)).isEqualTo(page);
    cache.onUnknown(cache.change(false, parent));
    assertThat(cache.listing(D)).isNull();
  }

  @Test
  void listingOfSeveralPagesIsNotKept() {
    PendingLookup first = cache.ask(D, true, false);
    LeasedNames.Listing listing = cache.onListed(first, null, 0, page(false, file(1, 7)), ASKED);
    cache.onListed(cache.ask(D, true, false), listing, 1, page(true, file(2, 7)), NOTHING);
    assertThat(cache.listing(D)).isNull();
  }

  @Test
  void secondHalfOfAListingAloneIsNotTheWhole() {
    cache.onListed(cache.ask(D, true, false), null, 5, page(true, file(2, 7)), ASKED);
    assertThat(cache.lookup(D, X)).isNull();
  }

  @Test
  void ownChangesAreKnownAtTheirEnd() {
    walked(D, X, null);
    NamesGrant after = NamesGrant.newBuilder().addDirectories(directory(D, 5)).build();
    cache.onMade(cache.change(false, D), D, X, file(FILE, 1), after);
    assertThat(looked(D, X)).isEqualTo(file(FILE, 1));
    assertThat(cache.attributes(D)).isEqualTo(directory(D, 5));
    cache.onChanged(cache.change(false, FILE), file(FILE, 2), NOTHING);
    assertThat(looked(D, X)).isEqualTo(file(FILE, 2));
    cache.onRemoved(cache.change(false, D), D, X, file(FILE, 2), after);
    assertThat(looked(D, X)).isNull();
    assertThat(cache.attributes(FILE)).isNull();
  }

  @Test
  void newDirectoryIsKnownToBeEmpty() {
    PendingMutation change = cache.change(true, D);
    NamesGrant grant = NamesGrant.newBuilder().setFound(true).setFoundEmpty(true).build();
    cache.onMade(change, D, X, directory(E, 2), grant);
    assertThat(looked(E, Y)).isNull();
    assertThat(cache.attributes(E)).isEqualTo(directory(E, 2));
  }

  @Test
  void renameMovesNameAndAttributes() {
    walked(D, X, file(FILE, 1));
    walked(E, Y, file(21, 1));
    RenameEntryReply renamed =
        RenameEntryReply.newBuilder().setMoved(file(FILE, 3)).setReplaced(file(21, 1)).build();
    cache.onRenamed(cache.change(false, D, E), rename(D, X, E, Y), renamed, NOTHING);
    assertThat(looked(D, X)).isNull();
    assertThat(looked(E, Y)).isEqualTo(file(FILE, 3));
    assertThat(cache.attributes(21)).isNull();
  }

  /** Makes the directory E behind, and a file in it. */
  private void madeBehind() {
    walked(D, X, null);
    NamesGrant empty = FOUND.toBuilder().setFoundEmpty(true).build();
    cache.onMadeBehind(cache.change(true, D), D, X, directory(E, 2), empty);
    cache.onMadeBehind(cache.change(false, E), E, X, file(FILE, 1), NOTHING);
    assertThat(cache.listing(E).getEntriesList())
        .extracting(DirectoryEntry::getName)
        .containsExactly(X);
  }

  private @Nullable ReadDirectoryReply ownListingAfterARename() {
    madeBehind();
    RenameEntryReply renamed = RenameEntryReply.newBuilder().setMoved(file(FILE, 1)).build();
    cache.onRenamed(cache.change(false, E), rename(E, X, E, Y), renamed, NOTHING);
    return cache.listing(E);
  }

  @Test
  void ownListingThatOutlivesARenameIsCaught() {
    assertThat(ownListingAfterARename()).isNull();
    Patch mutant =
        Patch.of(
            MutationResults.class, "if (directory != null) { directory.ownListing = null; }", "");
    mutant.run(() -> {
      NameCacheTest test = new NameCacheTest();
      assertThat(test.ownListingAfterARename().getEntries(0).getName()).isEqualTo(X);
    });
  }

  @Test
  void ownListingEndsWithAChangeOfUnknownOutcome() {
    for (long changed : new long[] {E, D}) {
      make();
      madeBehind();
      cache.onUnknown(cache.change(false, changed));
      assertThat(cache.listing(E)).as("after a change of %d", changed).isNull();
    }
  }

  @Test
  void masterListsAnOwnDirectoryWhoseAttributesAreDropped() {
    madeBehind();
    cache.onTouched(FILE);
    assertThat(cache.listing(E)).isNull();
  }

  private static RenameEntry.Builder rename(long from, ByteString x, long to, ByteString y) {
    return RenameEntry.newBuilder().setParent(from).setName(x).setNewParent(to).setNewName(y);
  }

  /** The attributes of what has the old name then are not told, so the master is asked. */
  @Test
  void exchangeLeavesBothNames() {
    for (long to : new long[] {D, E}) {
      make();
      walked(D, X, file(FILE, 1));
      walked(to, Y, file(21, 1));
      RenameEntryReply renamed =
          RenameEntryReply.newBuilder().setMoved(file(FILE, 3)).setReplaced(file(21, 3)).build();
      PendingMutation change = to == D ? cache.change(false, D) : cache.change(false, D, E);
      cache.onRenamed(change, rename(D, X, to, Y).setExchange(true), renamed, NOTHING);
      assertThat(looked(to, Y)).isEqualTo(file(FILE, 3));
      assertThat(cache.lookup(D, X)).as("in %d", to).isNull();
      cache.onWalked(cache.ask(D, true, true), X, file(21, 3), NOTHING);
      assertThat(looked(D, X)).isEqualTo(file(21, 3));
      assertThat(looked(to, Y)).isEqualTo(file(FILE, 3));
    }
  }

  @Test
  void whiteoutIsNoAbsentName() {
    walked(D, X, file(FILE, 1));
    RenameEntryReply renamed =
        RenameEntryReply.newBuilder().setMoved(file(FILE, 3)).setWhiteout(file(22, 0)).build();
    cache.onRenamed(cache.change(false, D), rename(D, X, D, Y), renamed, NOTHING);
    assertThat(cache.lookup(D, X)).isNull();
    assertThat(looked(D, Y)).isEqualTo(file(FILE, 3));
  }

  @Test
  void renameOfTwoLinksOfOneFileLeavesBoth() {
    Attributes two = file(FILE, 1).toBuilder().setNlink(2).build();
    walked(D, X, two);
    RenameEntryReply renamed = RenameEntryReply.newBuilder().setMoved(two).setReplaced(two).build();
    cache.onRenamed(cache.change(false, D), rename(D, X, D, Y), renamed, NOTHING);
    assertThat(cache.lookup(D, X)).as("not absent").isNull();
  }

  @Test
  void answerFromBeforeAnOwnChangeIsNotTaken() {
    walked(D, Y, null);
    PendingLookup early = cache.ask(D, true, true);
    PendingMutation change = cache.change(false, D);
    PendingLookup during = cache.ask(D, true, true);
    cache.onMade(change, D, X, file(FILE, 1), NOTHING);
    cache.onWalked(early, X, null, NOTHING);
    cache.onWalked(during, X, null, NOTHING);
    assertThat(looked(D, X)).isEqualTo(file(FILE, 1));
  }

  @Test
  void twoChangesOfADirectoryAtATimeLeaveNothingKnown() {
    walked(D, X, null);
    PendingMutation one = cache.change(false, D);
    PendingMutation two = cache.change(false, D);
    cache.onMade(one, D, X, file(FILE, 1), NOTHING);
    cache.onRemoved(two, D, X, file(FILE, 1), NOTHING);
    assertThat(cache.lookup(D, X)).isNull();
    walked(D, X, null);
    assertThat(looked(D, X)).as("the lease was kept").isNull();
  }

  @Test
  void directoryThatWasLeasedAnewDuringAChangeIsForgotten() {
    PendingLookup ask = cache.ask(D, true, true);
    cache.onWalked(ask, X, null, ASKED);
    PendingMutation change = cache.change(false, D);
    cache.onRecall(D, ask.lease);
    walked(D, Y, null);
    cache.onMade(change, D, X, file(FILE, 1), NOTHING);
    assertThat(cache.lookup(D, X)).isNull();
  }

  @Test
  void changeWithAnUnknownEndKeepsItsDirectoryUnknownForTheSession() {
    walked(D, X, null);
    cache.onUnknown(cache.change(false, D));
    walked(D, X, null);
    assertThat(cache.lookup(D, X)).as("it may be executed yet").isNull();
    cache.clear(false);
    walked(D, X, null);
    assertThat(cache.lookup(D, X)).isNull();
    cache.clear(true);
    walked(D, X, null);
    assertThat(looked(D, X)).isNull();
  }

  @Test
  void touchedFileIsAskedAnewAndKnownAgain() {
    walked(D, X, file(FILE, 1));
    PendingLookup early = cache.askAttributes(FILE, true);
    cache.onTouched(FILE);
    cache.onAttributes(early, file(FILE, 1), NOTHING);
    assertThat(cache.attributes(FILE)).isNull();
    cache.onAttributes(cache.askAttributes(FILE, true), file(FILE, 2), NOTHING);
    assertThat(looked(D, X)).isEqualTo(file(FILE, 2));
  }

  @Test
  void leastRecentlyUsedDirectoryIsLetGo() {
    cache = new NameCache(3 * CachedEntries.EMPTY_BYTES);
    walked(D, X, null);
    walked(E, X, null);
    assertThat(cache.takeReleased()).isEmpty();
    looked(D, X);
    walked(E + 1, X, null);
    assertThat(cache.takeReleased()).hasSize(1).allMatch(item -> item.getDirectory() == E);
    assertThat(cache.lookup(E, X)).isNull();
    assertThat(looked(D, X)).isNull();
    for (int i = 0; i < 10; i++) {
      walked(D, ByteString.copyFromUtf8("name" + i), file(100 + i, 1));
    }
    assertThat(cache.entries()).isLessThanOrEqualTo(4);
  }

  @Test
  void pageThatANoticeHasOvertakenIsKeptWithoutWhatChanged() {
    listAcrossANotice();
    assertThat(cache.attributes(FILE)).isNull();
    assertThat(cache.attributes(FILE + 1)).isNotNull();
    assertThat(cache.lookup(D, X)).as("it may have been added").isNull();
    assertThat(cache.listing(D)).isNull();
  }

  @Test
  void mutantThatBelievesAnAnswerAfterANoticeIsCaught() {
    Patch mutant = Patch.of(LookupResults.class, "if (changes.isAnyAsked())", "if (false)");
    mutant.run(() -> {
      NameCacheTest test = new NameCacheTest();
      test.listAcrossANotice();
      assertThat(test.cache.attributes(FILE)).isNotNull();
    });
  }

  private void listAcrossANotice() {
    PendingLookup ask = cache.ask(D, true, false);
    assertThat(cache.tryForget(D, ChangedEntries.newBuilder().addFiles(FILE).build())).isTrue();
    cache.onListed(ask, null, 0, page(true, file(FILE, 1), file(FILE + 1, 1)), ASKED);
  }

  @Test
  void noticeDuringAChangeOfThisMountCostsTheLease() {
    walked(D, X, null);
    cache.change(false, D);
    assertThat(cache.tryForget(D, ChangedEntries.getDefaultInstance())).isFalse();
  }
}
