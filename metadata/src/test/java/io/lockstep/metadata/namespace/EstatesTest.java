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
import io.lockstep.wire.message.SetTenure;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What keeps a mount from inheriting the estate of its expired session (P32). */
class EstatesTest {
  private final LoggedVolume volume = new LoggedVolume();
  private final OpenSession mount =
      OpenSession.newBuilder()
          .setVolume(LoggedVolume.NAME)
          .setVersion(Build.current("0.4.0").text())
          .setExclusive(true)
          .build();
  private final long expired;
  private final long tenure;

  EstatesTest() {
    Tree.ok(
        volume.log(entry().setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.FOURTH))));
    expired = open(mount.toBuilder()).getSession();
    tenure =
        volume
            .log(entry().setSetTenure(SetTenure.newBuilder().setSession(expired)))
            .getRenewSession()
            .getTenure();
    end(expired, true);
  }

  private SessionReply open(OpenSession.Builder request) {
    return Tree.ok(volume.log(entry().setOpenSession(request))).getSession();
  }

  private void end(long session, boolean leavesEstate) {
    volume.log(
        entry()
            .setEndSession(
                EndSession.newBuilder().setSession(session).setLeavesEstate(leavesEstate)));
  }

  private SessionReply reopen() {
    return open(mount.toBuilder().setFormerSession(expired).setTenure(tenure));
  }

  @Test
  void heirWhoseAnswerIsLostPassesTheEstateOn() {
    SessionReply unheard = reopen();
    assertThat(unheard.getInherited()).isEqualTo(expired);
    assertThat(reopen()).isEqualTo(unheard);

    end(unheard.getSession(), true);
    assertThat(reopen().getInherited()).isEqualTo(unheard.getSession());
  }

  @Test
  void exclusiveMountInBetweenEndsTheEstate() {
    end(open(mount.toBuilder()).getSession(), false);

    assertThat(reopen().getInherited()).isZero();
  }

  @Test
  void estateThatOutlivesAnExclusiveMountIsCaught() {
    Patch.of("io.lockstep.metadata.catalogue.Estates", "&& opened.getExclusive()", "&& false")
        .assertCaughtBy(() -> new EstatesTest().exclusiveMountInBetweenEndsTheEstate());
  }

  @Test
  void revertIsNotHeldUpAndEndsTheEstate() {
    volume.snapshot("before");
    Tree.ok(volume.revert("before", 1));
    while (volume.isReverting()) {
      volume.log(
          entry()
              .setAdvanceRevert(
                  AdvanceRevert.newBuilder().setVolume(volume.id).setRequestId(1).setRowsMax(100)));
    }

    assertThat(volume.<List<SessionRecord>>read(state -> new Catalogue(state).estates())).isEmpty();
  }
}
