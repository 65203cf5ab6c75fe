package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.RebuildReplicas;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SettleObject;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Requests reach the last of three members after it has fallen out of step. */
class OutOfStepMemberTest {
  @Test
  @Tag("long")
  void writerThatMissedAnEpochAsksNoFormerMember() {
    appendAfterMissingAnEpoch();
    Patch anyEpoch =
        Patch.of(
            "io.lockstep.replication.writes.WriteCycles", "return start.epoch();", "return 0;");
    assertThat(anyEpoch.assertCaughtBy(OutOfStepMemberTest::appendAfterMissingAnEpoch))
        .contains("WRONG_SIZE");
  }

  private static void appendAfterMissingAnEpoch() {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(1, 3, delayedBy(delays).withPushes(push -> !push.hasSetConfig()))) {
      it.first.run(file -> file.append("a").fsync());
      it.pass(8);
      String former = last(it).host().name();
      it.cluster.network().cut(it.master().host().name(), former);
      it.cluster.network().cut(it.second.mount.host().name(), former);
      it.second.run(file -> file.append("b").fsync());
      assertThat(it.cluster.masters().config().readers()).hasSize(2);

      // The former member has a shorter copy, and would be the first to answer.
      Delays.Delay others =
          delays.delay((to, request) ->
              request.hasGetSetConfigs()
                  || (request.hasWriteObject() && !to.equals(last(it).address())));
      it.first.start(file -> file.append("c").fsync());
      it.pass(1);
      delays.end(others, it);
      assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
      assertThat(it.second.content()).isEqualTo("abc");
    }
  }

  @Test
  @Tag("long")
  void restartedMemberRefusesItselfAsASource() {
    copyFromAnUnhealedObject();
    Patch noSender =
        Patch.of("io.lockstep.storage.server.objects.OwnReads", "return SELF;", "return null;");
    assertThat(noSender.assertCaughtBy(OutOfStepMemberTest::copyFromAnUnhealedObject))
        .contains("peer()");
  }

  private static void copyFromAnUnhealedObject() {
    Delays delays = new Delays();
    try (SizeCase it = new SizeCase(1, 3, delayedBy(delays))) {
      it.first.run(file -> file.append("a").fsync());
      Delays.Delay heal = delays.delay((to, request) -> request.hasStatObject());
      last(it).kill(false);
      last(it).start();
      it.cluster.await("the heal", 10, () -> !heal.late().isEmpty());

      // The master sends this to keep the file for a snapshot.
      SetConfig config = it.cluster.masters().config();
      SettleObject.Builder copy =
          SettleObject.newBuilder()
              .setSet(config.set())
              .setEpoch(config.epoch())
              .setInode(1_000_000)
              .setFromInode(it.first.inode())
              .setToken(Convert.message(new Token(1, 1)))
              .setSource(config.memberOn(last(it).id()).id());
      CompletableFuture<Reply> answer = new CompletableFuture<>();
      it.cluster.ask(
          last(it).address(),
          Request.newBuilder().setSettleObject(copy).build(),
          reply -> answer.complete(reply));
      assertThatCode(() -> it.cluster.await("the answer", 5, answer::isDone))
          .doesNotThrowAnyException();
      assertThat(answer.join().getMessage()).contains("is not healed since the last start");
      delays.end(heal, it);
      awaitHeal(it);
    }
  }

  @Test
  void healKeepsTheFenceOfANewFileThatNoSourceHas() {
    assertThat(writeAfterSealAndRebuild(HealRules.DEFAULT))
        .containsExactly(ErrorCode.OK, ErrorCode.STALE_TOKEN);
    assertThat(writeAfterSealAndRebuild(RepairVariant.FORGETS_FENCE.rules()))
        .containsExactly(ErrorCode.OK, ErrorCode.OK);
  }

  /** Returns the last member's answers to a write, and to its repetition after the fence (I1). */
  private static List<ErrorCode> writeAfterSealAndRebuild(HealRules rules) {
    Delays delays = new Delays();
    List<ErrorCode> answers = new ArrayList<>();
    Variants noting = delayedBy(delays).withPeers((role, peers) -> notingWrites(peers, answers));
    try (SizeCase it = new SizeCase(1, 3, noting.with(rules))) {
      String last = last(it).address();
      delays.delay((to, request) -> request.hasWriteObject() && !to.equals(last));
      Delays.Delay seals =
          delays.delay((to, request) -> request.hasSealObject() && !to.equals(last));
      // A rebuild needs the heartbeats of its sources.
      it.pass(5);
      it.first.start(file -> file.append("a").fsync());
      it.pass(0.2);
      // The writer hears neither that its lease is cleared, nor of the rebuild.
      it.hold(Request::hasGetSetConfigs);
      it.cluster.network().swallowPushes(true);
      it.order(Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setOlderThanMs(1)));
      it.cluster.await("the seal", 20, () -> !seals.late().isEmpty());
      it.pass(0.1);
      it.order(
          Request.newBuilder()
              .setRebuildReplicas(
                  RebuildReplicas.newBuilder()
                      .setVolume(Cluster.VOLUME)
                      .setDaemon(Convert.message(last(it).id()))));
      it.pass(0.1);
      awaitHeal(it);
      it.holdNoMore();
      it.deliver();
      return answers;
    }
  }

  private static PeerDirectory notingWrites(PeerDirectory peers, List<ErrorCode> answers) {
    return to ->
        (request, payload, timeoutNs, onReply) ->
            peers
                .peer(to)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, bytes) -> {
                      if (request.hasWriteObject()) {
                        answers.add(Replies.code(reply));
                      }
                      onReply.onReply(reply, bytes);
                    });
  }

  private static void awaitHeal(SizeCase it) {
    it.cluster.await(
        "the heal to end", 20, () -> it.cluster.inStep(it.cluster.masters().config()).size() == 3);
  }

  private static Variants delayedBy(Delays delays) {
    return Variants.production().withPeers((role, peers) -> delays.delaying(peers));
  }

  private static StorageNode last(SizeCase it) {
    return it.cluster.storages().get(2);
  }
}
