package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a restored master learns from the daemons what was revoked after its backup (P56). */
class RestoredRevocationsTest {
  private static final List<Grant> WRITES = List.of(Grant.of(Role.CLIENT));
  private static final List<Grant> READS = List.of(new Grant(Role.CLIENT, "", true));
  private static final Holder LAPTOP = new Holder("laptop", WRITES);
  private static final Holder DESK = new Holder("desk", WRITES);
  private static final Holder NARROWED_DESK = new Holder("desk", READS, 1);

  /** Its daemons remember these entries, and are away. */
  private static VirtualMaster restored(String... remembered) throws IOException {
    VirtualMaster lost = new VirtualMaster(3);
    lost.createVolume("demo", 3);
    assertThat(List.of(mount(lost, LAPTOP), mount(lost, DESK))).containsOnly(ErrorCode.OK);
    VirtualMaster master = lost.restored();
    master.daemons.forEach(daemon -> daemon.setAway(true));
    master.daemons.forEach(daemon -> daemon.revoked = List.of(remembered));
    return master;
  }

  private static ErrorCode mount(VirtualMaster master, Holder holder) {
    PeerIdentity peer =
        new PeerIdentity(
            Role.CLIENT, holder, "test", 0, 0, null, 0, _ -> true, FeatureLevel.HIGHEST);
    OpenSession.Builder open =
        OpenSession.newBuilder()
            .setVersion(Build.current("test").text())
            .setVolume("demo")
            .setReadOnly(true)
            .setHost(holder.name());
    Request request = Request.newBuilder().setOpenSession(open).build();
    return Replies.code(master.result(MasterRig.send(master.server, request, peer)));
  }

  private static void startDaemons(VirtualMaster master) {
    master.daemons.forEach(daemon -> daemon.setAway(false));
    Holder other = new Holder("other", WRITES);
    master.until("clients are admitted", () -> mount(master, other) == ErrorCode.OK);
  }

  private static IdentityRecord record(VirtualMaster master, String name) {
    try (KvStore.Snapshot state = master.log.snapshot()) {
      return new Identities(state).identity(name);
    }
  }

  @Test
  void revokedAndReplacedCertificatesStayOut() throws IOException {
    VirtualMaster master = restored("laptop", "desk<1", "later", "phone<2");
    startDaemons(master);

    assertThat(List.of(LAPTOP, DESK, new Holder("later", WRITES), new Holder("phone", WRITES, 1)))
        .map(holder -> mount(master, holder))
        .containsOnly(ErrorCode.UNAUTHENTICATED);
    assertThat(List.of(NARROWED_DESK, new Holder("phone", WRITES, 2)))
        .map(holder -> mount(master, holder))
        .containsOnly(ErrorCode.OK);
    assertThat(master.server.revoked())
        .containsExactlyInAnyOrder("laptop", "desk<1", "later", "phone<2");
  }

  @Test
  void recordTakesTheRightsOfTheNewerCertificate() throws IOException {
    VirtualMaster master = restored("desk<1");
    startDaemons(master);
    mount(master, NARROWED_DESK);

    assertThat(record(master, "desk").getGrantsList()).containsExactly(READS.getFirst().message());
  }

  @Test
  void onlyServersMountBeforeADaemonIsHeard() throws IOException {
    VirtualMaster master = restored("laptop");

    assertThat(mount(master, LAPTOP)).isEqualTo(ErrorCode.BUSY);
    assertThat(mount(master, new Holder("oak", Grant.ALL))).isEqualTo(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    Patch.of(
            RevokedCertificates.class,
            "Revocation.missing(remembered, logged)",
            "List.<String>of()")
        .assertCaughtBy(
            () -> new RestoredRevocationsTest().revokedAndReplacedCertificatesStayOut());
    Patch.of(RevokedCertificates.class, "return isComplete ||", "return true ||")
        .assertCaughtBy(() -> new RestoredRevocationsTest().onlyServersMountBeforeADaemonIsHeard());
  }
}
