package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddSet;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.ReplicaLeft;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.VolumeSet;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class PlacementOperationsTest {
  private final MemoryKvStore store = new MemoryKvStore();
  private MasterState state = new MasterState(new Namespace());
  private long index;

  private Reply apply(LogOperation.Builder operation) {
    LogEntry entry =
        LogEntry.newBuilder()
            .setVersion(1)
            .addOperations(operation.setWallTimeNs(1_000_000_000L))
            .build();
    try (KvStore.Batch batch = store.begin()) {
      Reply reply = state.apply(batch, entry, ++index).get(0);
      batch.commit();
      return reply;
    }
  }

  private SetRecord set(long id) {
    try (KvStore.Snapshot snapshot = store.snapshot()) {
      return new Catalogue(snapshot).set(id);
    }
  }

  private DaemonRecord daemon(int id) {
    try (KvStore.Snapshot snapshot = store.snapshot()) {
      return new Catalogue(snapshot).daemon(id(id));
    }
  }

  private static UUID id(int daemon) {
    return new UUID((long) daemon << 32, daemon);
  }

  private static ByteString bytes(int daemon) {
    return Convert.message(id(daemon));
  }

  private static MemberMessage member(int id, int daemon) {
    return MemberMessage.newBuilder()
        .setId(id)
        .setMode(1)
        .setIncarnation(1)
        .setDaemon(bytes(daemon))
        .build();
  }

  private void register(int daemon, String name) {
    apply(
        LogOperation.newBuilder()
            .setRegisterDaemon(
                DaemonRecord.newBuilder()
                    .setDaemon(bytes(daemon))
                    .setIncarnation(1)
                    .setName(name)));
  }

  /** A set on the daemons 1 and 2. */
  private long addVolume() {
    AddVolume add =
        AddVolume.newBuilder()
            .setName("v")
            .setReplicas(2)
            .setMinReplicas(1)
            .addMembers(member(1, 1))
            .addMembers(member(2, 2))
            .build();
    return apply(LogOperation.newBuilder().setAddVolume(add))
        .getVolume()
        .getVolume()
        .getSets(0)
        .getSet();
  }

  private void change(long set, MemberMessage... members) {
    SetConfigMessage.Builder next = set(set).getConfig().toBuilder();
    long epoch = next.getEpoch();
    next.setEpoch(epoch + 1).clearMembers();
    for (MemberMessage member : members) {
      next.addMembers(member);
    }
    ChangeSet change = ChangeSet.newBuilder().setExpectedEpoch(epoch).setConfig(next).build();
    assertThat(Replies.isOk(apply(LogOperation.newBuilder().setChangeSet(change)))).isTrue();
  }

  @Test
  void idsOfMembersAreNeverUsedAgain() {
    long set = addVolume();
    change(set, member(1, 1), member(2, 2), member(3, 3));
    change(set, member(1, 1), member(2, 2));
    change(set, member(1, 1));
    SetRecord record = set(set);
    assertThat(PlacementOperations.lastMember(record)).isEqualTo(3);
  }

  @Test
  void whoHasLeftIsKnownUntilItsReplicaIsDeletedOrItJoinsAgain() {
    long set = addVolume();
    change(set, member(1, 1), member(3, 3));
    assertThat(set(set).getLeftList()).containsExactly(bytes(2));
    change(set, member(3, 3), member(4, 2));
    assertThat(set(set).getLeftList()).containsExactly(bytes(1));
    apply(
        LogOperation.newBuilder()
            .setReplicaLeft(ReplicaLeft.newBuilder().setSet(set).setDaemon(bytes(1))));
    assertThat(set(set).getLeftList()).isEmpty();
  }

  /** The same, of a live volume at feature level 3. */
  private long liveVolume() {
    apply(LogOperation.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(3)));
    long set = addVolume();
    apply(
        LogOperation.newBuilder()
            .setPublishVolume(PublishVolume.newBuilder().setVolume(set(set).getVolume())));
    return set;
  }

  private VolumeRow want(int replicas, int least) {
    ChangeVolume.Builder change =
        ChangeVolume.newBuilder().setName("v").setReplicas(replicas).setMinReplicas(least);
    return apply(LogOperation.newBuilder().setChangeVolume(change)).getVolume().getVolume();
  }

  @Test
  void minimumOfASetRisesLastAndFallsFirst() {
    long set = liveVolume();
    assertThat(want(2, 0).getMinReplicas()).as("the same number again").isEqualTo(1);
    assertThat(want(3, 0).getMinReplicas()).isEqualTo(2);
    assertThat(want(0, 3).getSets(0).getMinReplicas()).isEqualTo(1);
    change(set, member(1, 1), member(2, 2), member(3, 3));
    assertThat(set(set).getConfig().getMinReplicas()).isEqualTo(3);
    assertThat(want(1, 0).getSets(0).getMinReplicas()).isEqualTo(1);
  }

  @Test
  void leaveThatWasProposedForFewerReplicasIsRefused() {
    long set = liveVolume();
    SetConfigMessage seen = want(1, 1).getSets(0);
    want(2, 1);
    apply(
        LogOperation.newBuilder()
            .setChangeSet(
                ChangeSet.newBuilder()
                    .setExpectedEpoch(seen.getEpoch())
                    .setConfig(seen.toBuilder().setEpoch(seen.getEpoch() + 1).removeMembers(1))));
    assertThat(set(set).getConfig().getMembersCount()).as("members").isEqualTo(2);
  }

  @Test
  void lateLeaveIsCaught() {
    state =
        new MasterState(
            new Namespace(),
            new PlacementRules() {
              @Override
              public boolean outdatesLeaves() {
                return false;
              }
            });
    assertThatThrownBy(this::leaveThatWasProposedForFewerReplicasIsRefused)
        .hasMessageContaining("members");
  }

  @Test
  void setThatWasAddedForFewerReplicasIsNotPublished() {
    long volume = set(liveVolume()).getVolume();
    AddSet.Builder add =
        AddSet.newBuilder().setVolume(volume).addMembers(member(1, 1)).addMembers(member(2, 2));
    long set = apply(LogOperation.newBuilder().setAddSet(add)).getSetConfigs().getSets(0).getSet();
    want(5, 0);
    apply(
        LogOperation.newBuilder()
            .setPublishSet(VolumeSet.newBuilder().setVolume(volume).setSet(set)));
    assertThat(set(set)).isNull();
  }

  @Test
  void zoneCoversThePresentAndLaterDisksOfOneMachine() {
    registerOn(1, "oak");
    registerOn(2, "oak");
    registerOn(3, "elm");
    apply(
        LogOperation.newBuilder()
            .setConfigureDaemon(ConfigureDaemon.newBuilder().setDaemon(bytes(1)).setZone("east")));
    registerOn(4, "oak");
    assertThat(List.of(1, 2, 3, 4))
        .map(each -> daemon(each).getAssignedZone())
        .containsExactly("east", "east", "", "east");
  }

  private void registerOn(int daemon, String machine) {
    apply(
        LogOperation.newBuilder()
            .setRegisterDaemon(
                DaemonRecord.newBuilder().setDaemon(bytes(daemon)).setMachine(machine)));
  }

  @Test
  void orderToRetireOutlivesTheNextRegistration() {
    register(1, "a");
    Retirement retirement = Retirement.newBuilder().setSuccessor(bytes(2)).build();
    apply(
        LogOperation.newBuilder()
            .setRetireDaemon(
                RetireDaemon.newBuilder().setDaemon(bytes(1)).setRetirement(retirement)));
    register(1, "a");
    assertThat(daemon(1).getRetirement()).isEqualTo(retirement);
  }

  @Test
  void onlyDaemonWithoutReplicaIsForgottenAndItsNameGoesToTheOneThatWantedIt() {
    register(1, "a");
    register(3, PlacementOperations.secondName("a", id(3)));
    long set = addVolume();
    LogOperation.Builder forget =
        LogOperation.newBuilder().setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(bytes(1)));
    Reply refused = apply(forget);
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.CONFLICT);
    assertThat(refused.getMessage()).isEqualTo("a still has a replica of volume 'v'");
    change(set, member(2, 2), member(3, 3));
    assertThat(Replies.isOk(apply(forget))).isTrue();
    assertThat(daemon(1)).isNull();
    assertThat(daemon(3).getName()).isEqualTo("a");
  }
}
