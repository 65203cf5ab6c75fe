package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetReclaimRight;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What keeps a mount from inheriting the courtesy state of its expired session (P32). */
class CourtesyStatesTest {
  private final LoggedVolume volume = new LoggedVolume();
  private final OpenSession mount =
      OpenSession.newBuilder()
          .setVolume(LoggedVolume.NAME)
          .setVersion(Build.current("0.4.0").text())
          .setExclusive(true)
          .build();
  private final long expired;
  private final long reclaimRight;

  CourtesyStatesTest() {
    Tree.ok(
        volume.log(entry().setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.FOURTH))));
    expired = open(mount.toBuilder()).getSession();
    reclaimRight =
        volume
            .log(entry().setSetReclaimRight(SetReclaimRight.newBuilder().setSession(expired)))
            .getRenewSession()
            .getReclaimRight();
    end(expired, true);
  }

  private SessionReply open(OpenSession.Builder request) {
    return Tree.ok(volume.log(entry().setOpenSession(request))).getSession();
  }

  private void end(long session, boolean leavesCourtesyState) {
    volume.log(
        entry()
            .setEndSession(
                EndSession.newBuilder()
                    .setSession(session)
                    .setLeavesCourtesyState(leavesCourtesyState)));
  }

  private SessionReply reopen() {
    return open(mount.toBuilder().setFormerSession(expired).setReclaimRight(reclaimRight));
  }

  @Test
  void reclaimerWhoseAnswerIsLostPassesTheCourtesyStateOn() {
    SessionReply unheard = reopen();
    assertThat(unheard.getInherited()).isEqualTo(expired);
    assertThat(reopen()).isEqualTo(unheard);

    end(unheard.getSession(), true);
    assertThat(reopen().getInherited()).isEqualTo(unheard.getSession());
  }

  @Test
  void exclusiveMountInBetweenEndsTheCourtesyState() {
    end(open(mount.toBuilder()).getSession(), false);

    assertThat(reopen().getInherited()).isZero();
  }

  @Test
  @Tag("long")
  void courtesyStateThatOutlivesAnExclusiveMountIsCaught() {
    Patch.of(
            "io.lockstep.metadata.catalogue.CourtesyStates", "&& opened.getExclusive()", "&& false")
        .assertCaughtBy(
            () -> new CourtesyStatesTest().exclusiveMountInBetweenEndsTheCourtesyState());
  }

  @Test
  void revertIsNotHeldUpAndEndsTheCourtesyState() {
    volume.snapshot("before");
    Tree.ok(volume.revert("before", 1));
    while (volume.isReverting()) {
      volume.log(
          entry()
              .setAdvanceRevert(
                  AdvanceRevert.newBuilder().setVolume(volume.id).setRequestId(1).setRowsMax(100)));
    }

    assertThat(volume.<List<SessionRecord>>read(state -> new Catalogue(state).courtesyStates()))
        .isEmpty();
  }
}
