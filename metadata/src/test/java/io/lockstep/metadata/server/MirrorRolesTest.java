package io.lockstep.metadata.server;

import static io.lockstep.core.ErrorCode.ACCESS_DENIED;
import static io.lockstep.core.ErrorCode.CONFLICT;
import static io.lockstep.core.ErrorCode.NOT_FOUND;
import static io.lockstep.core.ErrorCode.NOT_PERMITTED;
import static io.lockstep.core.ErrorCode.NO_SPACE;
import static io.lockstep.core.ErrorCode.QUOTA_EXCEEDED;
import static io.lockstep.core.ErrorCode.READ_ONLY;
import static io.lockstep.core.ErrorCode.RESOURCE_BUSY;
import static io.lockstep.core.ErrorCode.SESSION_ENDED;
import static io.lockstep.core.ErrorCode.STALE_HANDLE;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.MirrorCredentials;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorRound;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** What the masters of a mirror and of its source do (P51). */
class MirrorRolesTest extends MirrorRig {
  private long following() {
    ok(follow("copy"));
    return writer("copy");
  }

  // ---- the mirror

  @Test
  void onlyTheServiceOfAServerWritesAMirror() {
    long writer = following();
    round(writer, target(1));
    expect(READ_ONLY, "mirror promote copy", open(SERVER, "copy", open -> {}));
    Reply guest = open(SERVER, "copy", open -> open.setReadOnly(true));
    assertThat(guest.getSession().getMirror()).isTrue();
    expect(READ_ONLY, "promote", create(id(guest), copy, "x"));
    Request.Builder lease = Request.newBuilder().setSession(id(guest));
    lease.getAcquireLeaseBuilder().setMode(LeaseMode.EXCLUSIVE);
    expect(READ_ONLY, "promote", call(SERVER, lease));
    expect(ACCESS_DENIED, "", position(id(guest), target(2)));
    expect(READ_ONLY, "promote", snapshot("copy", "mine"));
    Request.Builder other = Request.newBuilder();
    other
        .getScheduleSnapshotsBuilder()
        .setVolume("copy")
        .getScheduleBuilder()
        .setEverySeconds(9)
        .setKeep(1);
    expect(READ_ONLY, "promote", master.call(other.build()));
    other
        .getRevertSnapshotBuilder()
        .setVolume("copy")
        .setRequestId(1)
        .setName(snapshots("copy").get(0).getName());
    expect(READ_ONLY, "promote", master.call(other.build()));

    Consumer<OpenSession.Builder> writes = open -> open.setKind(SessionKind.MIRROR_WRITER);
    expect(RESOURCE_BUSY, "the service on h", open(SERVER, "copy", writes));
    close(writer);
    Holder laptop = new Holder("laptop", List.of(Grant.of(Role.CLIENT)));
    expect(ACCESS_DENIED, "only a server", open(laptop, "copy", writes));
  }

  @Test
  void replacedServiceCommitsNothingAndItsSuccessorGoesOn() {
    long first = following();
    ByteString place = ByteString.copyFromUtf8("half");
    ok(
        advance(
            first, advance -> advance.getRoundBuilder().setTarget(target(1)).setPosition(place)));
    Request.Builder renew = Request.newBuilder().setSession(first);
    renew.getRenewSessionBuilder().setHard(true);
    assertThat(ok(call(SERVER, renew)).getRenewSession().getReclaimRight()).isZero();
    close(first);
    expect(SESSION_ENDED, "", commit(first, 1));
    expect(
        STALE_HANDLE,
        "",
        open(
            SERVER,
            "copy",
            open -> open.setKind(SessionKind.MIRROR_WRITER).setFormerSession(first)));

    long second = writer("copy");
    MirrorRound round =
        advance(second, AdvanceMirror.Builder::clear)
            .getMirrors()
            .getMirrors(0)
            .getRecord()
            .getRound();
    assertThat(round.getPosition()).isEqualTo(place);
    expect(CONFLICT, "resync", position(second, target(2)));
    ok(position(second, target(1)));
    expect(CONFLICT, "overtaken", advance(second, advance -> advance.setSerial(1).setRound(round)));
    ok(commit(second, 1));
    ok(commit(second, 1));
    expect(CONFLICT, "committed", position(second, target(1)));
    assertThat(pairs("copy")).containsExactly(1L);
  }

  @Test
  void commitThatAPromotionOvertakesMakesNoPair() {
    long writer = following();
    ok(position(writer, target(1)));
    Request.Builder commit = Request.newBuilder().setSession(writer);
    commit.getAdvanceMirrorBuilder().setCommit(1);
    master.daemons.forEach(daemon -> daemon.setSlow(TimeUnit.MILLISECONDS.toNanos(200)));
    CompletableFuture<Reply> answer = send(SERVER, commit);
    master.until("the cut", () -> !stored(copy).isEmpty());
    assertThat(stored(copy).get(0).getState()).isEqualTo(SnapshotRecord.State.CUT);
    ok(change("copy", change -> change.getPromoteBuilder().setForce(true).setAsIs(true)));
    assertThat(Replies.isOk(master.result(answer))).isFalse();
    assertThat(snapshots("copy")).isEmpty();
  }

  @Test
  void credentialsAreInNoListingAndEndWithThePromotion() {
    round(following(), target(1));
    Request.Builder ask = Request.newBuilder();
    ask.getClusterStatusBuilder();
    Reply status = master.ok(ask.build());
    assertThat(status.getClusterStatus().getMirrorsList()).hasSize(1);
    assertThat(status.toString() + rows()).doesNotContain(KEY.toStringUtf8());
    ask.getListMirrorsBuilder().setCredentialsOf("copy");
    assertThat(Permissions.senders(ask.getBodyCase())).containsExactly(Role.ADMIN);
    assertThat(master.ok(ask.build()).getMirrors().getCredentials().getKey()).isEqualTo(KEY);

    MirrorCredentials next = MirrorCredentials.newBuilder().setCertificate(KEY).build();
    ok(change("copy", change -> change.getRenewBuilder().setCredentials(next)));
    expect(
        CONFLICT, "", change("copy", change -> change.getRenewBuilder().getCredentialsBuilder()));
    assertThat(master.ok(ask.build()).getMirrors().getCredentials()).isEqualTo(next);
    ok(promote("copy", true, 0));
    assertThat(master.ok(ask.build()).getMirrors().getCredentials().getSerializedSize()).isZero();
  }

  @Test
  void historyIsPrunedOnlyByCommitsAndSparesAMountedPair() {
    long writer = following();
    round(writer, target(1));
    round(writer, target(2));
    round(writer, target(3));
    String second = snapshots("copy").get(1).getName();
    long guest = id(open(SERVER, "copy", open -> open.setReadOnly(true).setSnapshot(second)));
    for (long id = 4; id <= 15; id++) {
      round(writer, target(id));
    }
    assertThat(pairs("copy")).hasSize(14).startsWith(1L, 2L, 4L);
    close(guest);
    jump(Duration.ofDays(400));
    pass(5);
    assertThat(pairs("copy")).hasSize(14);
    round(writer, target(16));
    assertThat(pairs("copy")).hasSize(13).startsWith(1L, 5L);
    pass(5);
    assertThat(stored(copy)).as("the pruned ones are gone").hasSize(13);
  }

  @Test
  void fullMirrorStopsAndKeepsItsPositionAndHistory() {
    long writer = following();
    round(writer, target(1));
    master.daemons.get(0).freeBytes = 10;
    pass(1);
    expect(NO_SPACE, "90 %", position(writer, target(2)));
    assertThat(row("copy", "").getRecord().getRound().getTarget().getId()).isEqualTo(2);
    pass(130);
    assertThat(pairs("copy")).containsExactly(1L);
    master.daemons.get(0).freeBytes = 500;
    pass(1);
    ok(position(writer, target(2)));
  }

  @Test
  void deletedBaseForcesAResync() {
    long writer = following();
    round(writer, target(1));
    expect(NOT_PERMITTED, "--force", delete("copy", snapshots("copy").get(0), false));
    ok(delete("copy", snapshots("copy").get(0), true));
    expect(CONFLICT, "resync", position(writer, target(2)));
    ok(advance(writer, advance -> advance.getRoundBuilder().setTarget(target(2)).setResync(true)));
    ok(commit(writer, 2));
    assertThat(row("copy", "").getNewestIsBase()).isTrue();
  }

  // ---- switches

  @Test
  void forcedPromotionRevertsAnUnfinishedRound() {
    long writer = following();
    expect(NOT_FOUND, "--as-is", promote("copy", true, 0));
    round(writer, target(1));
    ok(position(writer, target(2)));
    ok(create(writer, copy, "half"));
    expect(NOT_PERMITTED, "mirror demote", promote("copy", false, 0));
    long guest = id(open(SERVER, "copy", open -> open.setReadOnly(true)));
    expect(RESOURCE_BUSY, "unmount", promote("copy", true, 0));
    close(guest);

    ok(promote("copy", true, 0));
    expect(SESSION_ENDED, "", commit(writer, 2));
    await("copy", State.WRITABLE);
    assertThat(names(copy, 0)).containsExactly("f1");
    assertThat(pairs("copy")).as("the new base has taken the id").containsExactly(0L, 1L);
    ok(create(id(open(SERVER, "copy", open -> {})), copy, "mine"));
    ok(promote("copy", true, 0));
    assertThat(names(copy, 0)).containsExactly("f1", "mine");
  }

  @Test
  void promotionToYesterdayKeepsNewerPairs() {
    long writer = following();
    Pair yesterday = round(writer, target(1));
    jump(Duration.ofDays(1));
    round(writer, target(2));
    expect(NOT_FOUND, "no copy that old", promote("copy", true, yesterday.getTakenMs() - 1));
    ok(promote("copy", true, yesterday.getTakenMs() + 1000));
    await("copy", State.WRITABLE);
    assertThat(names(copy, 0)).containsExactly("f1");
    assertThat(names(copy, snapshots("copy").get(1).getSlot())).containsExactly("f1", "f2");
  }

  @Test
  void sourceWithAWrongClockCannotPassTodayForYesterday() {
    long writer = following();
    long yesterdayMs = round(writer, target(1)).getTakenMs();
    jump(Duration.ofDays(1));
    Pair backdated = target(2).toBuilder().setTakenMs(yesterdayMs + 500).build();
    ok(position(writer, backdated));
    jump(Duration.ofHours(1));
    round(writer, backdated);
    assertThat(Duration.ofMillis(row("copy", "").getLagMs()).toMinutes()).isEqualTo(60);

    ok(promote("copy", true, yesterdayMs + 1000));
    await("copy", State.WRITABLE);
    assertThat(names(copy, 0)).containsExactly("f1");
  }

  @Test
  void serviceBetweenTwoTriesIsNotCalledAbsent() {
    long writer = following();
    ok(advance(writer, advance -> advance.getReportBuilder().setError("no link")));
    close(writer);
    assertThat(row("copy", "").getCause()).isEqualTo("no link");
    jump(Duration.ofMinutes(1));
    assertThat(row("copy", "").getCause())
        .isEqualTo("no service runs it; the last error was: no link");
  }

  @Test
  void plannedSwitchShutsOutWritersAndNeedsTheLastPair() {
    long writer = following();
    long reader = reader();
    long mount = id(open(SERVER, "photos", open -> {}));
    round(writer, ok(ask(reader, 1, 0)).getSource().getPairs(0).getPair());
    expect(RESOURCE_BUSY, "unmount", demote("photos"));
    close(mount);
    ok(demote("photos"));
    expect(READ_ONLY, "promote", open(SERVER, "photos", open -> {}));
    expect(NOT_PERMITTED, "later changes", promote("copy", false, 0));

    round(writer, ok(ask(reader, 2, 1)).getSource().getPairs(1).getPair());
    ok(promote("copy", false, 0));
    assertThat(rows()).noneMatch(row -> row.getVolume().equals("copy"));
    Request.Builder revoke = Request.newBuilder();
    revoke.getRevokeIdentityBuilder().setName("site-b");
    master.ok(revoke.build());
    expect(NOT_PERMITTED, "may have been promoted", promote("photos", false, 0));
    ok(promote("photos", true, 0));
    expect(STALE_HANDLE, "cut off", open(SERVER, "photos", open -> open.setFormerSession(mount)));
  }

  @Test
  void wayBackSavesUnsentWorkAndRevertsToTheCommonPair() {
    long mount = id(open(SERVER, "photos", open -> {}));
    ok(create(mount, photos, "sent"));
    long reader = reader();
    ok(ask(reader, 1, 0));
    ok(create(mount, photos, "unsent"));
    jump(Duration.ofMinutes(1));
    ok(ask(reader, 2, 1));
    expect(RESOURCE_BUSY, "unmount", follow("photos", 1L));
    close(mount);

    ok(follow("photos", 1L));
    await("photos", State.FOLLOWING);
    MirrorRow row = row("photos", "");
    assertThat(names(photos, 0)).containsExactly("sent");
    assertThat(row.getNewestIsBase()).isTrue();
    assertThat(row.getNewest().getPair().getId()).isEqualTo(1);
    assertThat(row.getPairCount()).isEqualTo(1);
    assertThat(pairs("photos")).as("the target that never arrived").doesNotContain(2L);
    assertThat(snapshots("photos"))
        .filteredOn(each -> each.getName().equals(row.getRecord().getSavedAs()))
        .singleElement()
        .satisfies(saved -> assertThat(names(photos, saved.getSlot())).contains("unsent"));
    expect(SESSION_ENDED, "", ask(reader, 0, 0));
  }

  @Test
  void wayBackDoesNotTakeAnOldDemotionForANewOne() {
    ok(demote("photos"));
    ok(ask(reader(), 1, 0));
    ok(follow("photos", 1L));
    await("photos", State.FOLLOWING);
    expect(NOT_PERMITTED, "later changes", promote("photos", false, 0));
  }

  @Test
  void dryRunAndLateRepeatChangeNothing() {
    ok(change("photos", change -> change.setDryRun(true).getDemoteBuilder()));
    assertThat(rows()).isEmpty();
    ok(change("photos", change -> change.setRequestId(5).getDemoteBuilder()));
    ok(promote("photos", false, 0));
    ok(change("photos", change -> change.setRequestId(5).getDemoteBuilder()));
    assertThat(rows()).isEmpty();
  }

  @Test
  void restorePausesAMirrorAndDropsTheIdsOfPairs() throws IOException {
    ok(ask(reader(), 1, 0));
    long writer = following();
    round(writer, target(1));
    ok(position(writer, target(2)));
    master = master.restored();
    MirrorRecord record = row("copy", "").getRecord();
    assertThat(record.getState()).isEqualTo(State.PAUSED);
    assertThat(record.hasRound()).isFalse();
    assertThat(record.getNeedsResync() && record.getHasOwnWork()).isTrue();
    for (VolumeRow volume : List.of(photos, copy)) {
      assertThat(stored(volume)).singleElement().matches(each -> each.getPair().getId() == 0);
    }
    expect(READ_ONLY, "", open(SERVER, "copy", open -> open.setKind(SessionKind.MIRROR_WRITER)));
  }

  @Test
  void lostBasePausesTheMirrorWhichKeepsItForThirtyDaysOfFollowing() {
    long writer = following();
    round(writer, target(1));
    round(writer, target(2));
    String lost = snapshots("copy").getLast().getName();
    expect(CONFLICT, "another base", advance(writer, advance -> advance.setLostBase(1)));
    expect(SESSION_ENDED, "", advance(writer, advance -> advance.setLostBase(2)));
    assertThat(row("copy", "").getCause())
        .contains("paused", lost, "metadata restore", "promote copy --force", "follow copy");
    pass(10);
    assertThat(events()).containsOnlyOnce("mirror-ahead");

    jump(Duration.ofDays(100));
    ok(follow("copy"));
    writer = writer("copy");
    assertThat(row("copy", "").getBasePair()).isZero();
    for (long id = 3; id <= 15; id++) {
      round(writer, target(id));
    }
    jump(Duration.ofDays(29));
    round(writer, target(16));
    assertThat(snapshots("copy")).map(SnapshotRow::getName).contains(lost);
    jump(Duration.ofDays(1));
    round(writer, target(17));
    assertThat(snapshots("copy")).map(SnapshotRow::getName).doesNotContain(lost);
  }

  // ---- the source

  @Test
  void mirrorsCertificateOnlyReadsSnapshots() {
    expect(ACCESS_DENIED, "mounts nothing", open(siteB, "photos", open -> open.setReadOnly(true)));
    Consumer<OpenSession.Builder> reads =
        open -> open.setKind(SessionKind.MIRROR_READER).setReadOnly(true);
    expect(ACCESS_DENIED, "not mount", open(siteB, "copy", reads));
    Holder laptop = new Holder("laptop", List.of(Grant.of(Role.CLIENT)));
    expect(ACCESS_DENIED, "--mirror", open(laptop, "photos", reads));

    long reader = reader();
    int slot = ok(ask(reader, 1, 0)).getSource().getPairs(0).getSlot();
    Request.Builder request = Request.newBuilder().setSession(reader);
    request.getReadDirectoryBuilder().setInode(photos.getRoot()).setEntriesMax(1);
    expect(ACCESS_DENIED, "only read snapshots", call(siteB, request));
    ok(call(siteB, request.setSnapshot(slot)));
    request.getAcquireLeaseBuilder().setInode(photos.getRoot()).setMode(LeaseMode.SHARED);
    expect(ACCESS_DENIED, "only read snapshots", call(siteB, request));
    request.clearSnapshot().getReportMemberBuilder().setSet(photos.getSets(0).getSet());
    expect(READ_ONLY, "", call(siteB, request));
  }

  @Test
  void followerOwnsTwoSnapshotsAndGetsOneAMinute() {
    long reader = reader();
    ok(ask(reader, 1, 0));
    ok(ask(reader, 1, 0));
    expect(QUOTA_EXCEEDED, "one snapshot in 1m", ask(reader, 2, 1));
    jump(Duration.ofMinutes(1));
    ok(ask(reader, 2, 1));
    ok(change("photos", change -> change.getAllowBuilder().setFollower("site-b")));
    ok(ask(reader, 3, 1));
    assertThat(pairs("photos")).containsExactly(1L, 3L);
    ok(ask(reader, 0, 1));
    assertThat(pairs("photos")).as("a late report").containsExactly(1L, 3L);
    ok(ask(reader, 0, 3));
    assertThat(pairs("photos")).containsExactly(3L);
    long successor = reader();
    ok(ask(reader, 0, 3));
    ok(ask(successor, 0, 3));
    expect(SESSION_ENDED, "", ask(reader, 4, 0));

    expect(NOT_PERMITTED, "'site-b'", delete("photos", snapshots("photos").get(0), false));
    Request.Builder revoke = Request.newBuilder();
    revoke.getRevokeIdentityBuilder().setName("site-b");
    master.ok(revoke.build());
    assertThat(rows()).isEmpty();
    ok(delete("photos", snapshots("photos").get(0), false));
  }

  @Test
  void mirrorWithANewNameDeletesTheSnapshotOfItsOldOne() {
    ok(ask(reader(), 1, 0));
    Request.Builder revoke = Request.newBuilder();
    revoke.getRevokeIdentityBuilder().setName("site-b");
    master.ok(revoke.build());
    assertThat(pairs("photos")).containsExactly(1L);

    siteB = new Holder("site-c", siteB.grants());
    long reader = reader();
    ok(ask(reader, 2, 1));
    ok(ask(reader, 0, 1));
    ok(ask(reader, 0, 2));

    assertThat(pairs("photos")).containsExactly(2L);
  }

  @Test
  void remoteSessionDelaysNoLeaderAndBlocksNoRevert() throws IOException {
    long reader = reader();
    ok(snapshot("photos", "then"));
    Request.Builder revert = Request.newBuilder();
    revert.getRevertSnapshotBuilder().setVolume("photos").setName("then").setRequestId(1);
    master.ok(revert.build());
    expect(SESSION_ENDED, "", ask(reader, 0, 0));
    pass(5);
    reader();
    long mount = id(open(SERVER, "photos", open -> {}));
    master = master.restarted(MasterRig.TIMES);
    assertThat(master.term.sessions()).containsExactly(mount);
  }

  // ---- lag

  @Test
  void bothSitesNameTheLagAndItsCauseAndRecordTheRecovery() {
    long writer = following();
    long reader = reader();
    round(writer, ok(ask(reader, 1, 0)).getSource().getPairs(0).getPair());
    ok(ask(reader, 0, 1));
    ok(advance(writer, advance -> advance.getReportBuilder().setError("no link\n")));
    close(reader);
    jump(Duration.ofMinutes(14));
    assertThat(rows()).hasSize(2).noneMatch(MirrorRow::getLate);
    jump(Duration.ofMinutes(2));
    assertThat(rows()).allMatch(row -> row.getLate() && row.getLagMs() / 60_000 == 16);
    assertThat(row("copy", "").getCause()).isEqualTo("no link?");
    assertThat(row("photos", "site-b").getCause()).startsWith("it was last heard 16 min");
    pass(10);
    assertThat(events()).containsExactly("mirror-late", "mirror-late");

    reader = reader();
    round(writer, ok(ask(reader, 2, 1)).getSource().getPairs(1).getPair());
    ok(ask(reader, 0, 2));
    assertThat(rows()).allMatch(row -> !row.getLate() && row.getCause().isEmpty());
    pass(10);
    assertThat(events()).hasSize(4).endsWith("mirror-current", "mirror-current");
    close(writer);
    assertThat(row("copy", "").getCause()).isEqualTo("no service runs it");
  }

  private List<SnapshotRecord> stored(VolumeRow volume) {
    return master.context().catalogue(all -> all.snapshots(volume.getVolume())).getSnapshotsList();
  }

  private List<String> events() {
    Request list = Request.newBuilder().setListEvents(ListEvents.getDefaultInstance()).build();
    return master.ok(list).getListEvents().getEventsList().stream()
        .map(EventRow::getKind)
        .filter(kind -> kind.startsWith("mirror-"))
        .toList();
  }
}
