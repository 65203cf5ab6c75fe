package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.Mutants;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests that changes written behind keep their order with all other requests (P18). */
class BehindOrderTest extends BehindCase {
  // ---- two makers of one name

  @Test
  void newHolderDistrustsACacheWhoseRecallIsUnderWay() {
    assertThat(makeWhatTheOtherMountHasMade()).isEqualTo(ErrorCode.EXISTS);
  }

  @Test
  void trustingACacheWhoseRecallIsUnderWayIsCaught() {
    tamperReply =
        reply ->
            reply.hasDelegate()
                ? reply.toBuilder()
                    .setDelegate(reply.getDelegate().toBuilder().clearRecallPending())
                    .build()
                : reply;
    assertThat(makeWhatTheOtherMountHasMade()).isEqualTo(ErrorCode.OK);
  }

  private ErrorCode makeWhatTheOtherMountHasMade() {
    start(BehindRules.PRODUCTION);
    pass(3);
    recallsArrive = false;
    new Applications(cluster)
        .on(second, () -> second.vfs().makeDirectory(ROOT, directory, name("x"), 0755));
    pass(0.1);
    return outcome(
        first,
        () -> {
          // A burst elsewhere, so that the next change asks for a delegation.
          for (int i = 0; i < 10; i++) {
            first.vfs().symlink(ROOT, first.vfs().options().root(), name("l" + i), name("target"));
          }
          first.vfs().makeDirectory(ROOT, directory, name("x"), 0755);
        });
  }

  @Test
  void nothingIsAnsweredBesideAnOwnRequestInItsDirectory() {
    assertThat(makeWhileALinkIsAtTheMaster(BehindRules.PRODUCTION))
        .containsExactlyInAnyOrder(ErrorCode.OK, ErrorCode.EXISTS);
  }

  @Test
  void answeringBesideAnOwnRequestIsCaught() {
    BehindRules careless =
        new BehindRules() {
          @Override
          protected boolean answersBesideARequest() {
            return true;
          }
        };
    assertThat(makeWhileALinkIsAtTheMaster(careless)).containsExactly(ErrorCode.OK, ErrorCode.OK);
  }

  private List<ErrorCode> makeWhileALinkIsAtTheMaster(BehindRules rules) {
    start(rules);
    Vfs vfs = first.vfs();
    int before = applications.codes().size();
    holding.addAll(Set.of(BodyCase.LINK_INODE, BodyCase.APPLY_CHANGES));
    applications.on(
        first,
        () ->
            vfs.link(ROOT, vfs.lookup(directory, name("link0")).getInode(), directory, name("x")));
    pass(0.01);
    applications.on(first, () -> vfs.makeDirectory(ROOT, directory, name("x"), 0755));
    pass(0.01);
    letGo();
    applications.await(before + 2);
    return applications.codes().subList(before, before + 2);
  }

  // ---- questions that overtake the queue

  @Test
  void questionsAboutOtherFilesOvertakeTheQueue() {
    start(BehindRules.PRODUCTION);
    run(first, () -> first.vfs().makeNode(ROOT, directory, name("old"), FileType.REGULAR, 0644, 0));
    holding.add(BodyCase.APPLY_CHANGES);
    sent.clear();
    run(
        first,
        () -> {
          forgetAttributes(first.vfs().lookup(directory, name("old")).getInode());
          write("new");
          assertThat(read(first, "old")).isEmpty();
        });
    assertThat(sent).containsKeys(BodyCase.WALK, BodyCase.OPEN_INODE);
  }

  private void forgetAttributes(long inode) {
    caches.forEach(names -> names.touched(inode));
  }

  @Test
  void lookupWaitsForTheChangeOfItsName() {
    assertThat(lookUpANewName(BehindRules.PRODUCTION)).isEqualTo(ErrorCode.OK);
  }

  @Test
  void lookupThatOvertakesTheChangeOfItsNameIsCaught() {
    BehindRules hasty =
        new BehindRules() {
          @Override
          protected boolean lookupWaitsForItsName() {
            return false;
          }
        };
    assertThat(lookUpANewName(hasty)).isEqualTo(ErrorCode.NOT_FOUND);
  }

  private ErrorCode lookUpANewName(BehindRules rules) {
    start(rules);
    return outcome(
        first,
        () -> {
          forgetAttributes(write("new").getInode());
          first.vfs().lookup(directory, name("new"));
        });
  }

  @Test
  void lookupIsRepeatedIfTheQueueChangesWhatItFound() {
    assertThat(ownerAfterChown(BehindRules.PRODUCTION)).isEqualTo(5);
  }

  @Test
  void keepingAnOutdatedLookupIsCaught() {
    BehindRules trusting =
        new BehindRules() {
          @Override
          protected boolean repeatsOutdatedLookup() {
            return false;
          }
        };
    assertThat(ownerAfterChown(trusting)).isZero();
  }

  private int ownerAfterChown(BehindRules rules) {
    start(rules);
    int[] owner = new int[1];
    run(
        first,
        () -> {
          long inode = first.vfs().lookup(directory, name("link9")).getInode();
          first.vfs().setAttributes(ROOT, inode, new AttributeChange().uid(5));
          forgetAttributes(inode);
          owner[0] = first.vfs().lookup(directory, name("link9")).getUid();
        });
    return owner[0];
  }

  // ---- a new master

  @Test
  void newMasterKnowsTheHolderWithoutAReport() {
    start(BehindRules.PRODUCTION);
    assertThat(lookUpAtANewMaster()).isEqualTo(ErrorCode.OK);
  }

  @Test
  void newMasterThatKnowsNoHolderIsCaught() {
    start(BehindRules.PRODUCTION);
    log = Mutants::hidingDelegations;
    assertThat(lookUpAtANewMaster()).isEqualTo(ErrorCode.NOT_FOUND);
  }

  private ErrorCode lookUpAtANewMaster() {
    holding.add(BodyCase.APPLY_CHANGES);
    run(first, () -> write("file"));
    restartMaster();
    int before = applications.codes().size();
    applications.on(second, () -> assertThat(read(second, "file")).isEqualTo("file"));
    pass(5);
    letGo();
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  // ---- the order of batches

  @Test
  void batchWhoseAnswerIsLostIsRepeatedAsItWas() {
    start(BehindRules.PRODUCTION);
    assertThat(namesAfterALostAnswer()).doesNotContain("link0", "link1");
    run(first, () -> first.vfs().fsyncDirectory(directory));
  }

  @Test
  void laterChangesUnderTheSequenceOfARepeatedBatchAreCaught() {
    start(BehindRules.PRODUCTION);
    List<Request> batches = new ArrayList<>();
    tamperBatch =
        batch -> {
          batches.add(batch.build());
          if (batch.getApplyChanges().getChanges(0).hasRemoveEntry()) {
            Request repeated = batches.get(0);
            batch.setSequence(repeated.getSequence()).setLowWater(repeated.getLowWater());
          }
        };
    assertThat(namesAfterALostAnswer()).doesNotContain("link0").contains("link1");
  }

  private List<String> namesAfterALostAnswer() {
    tamperReply =
        reply -> reply.hasApplyChanges() ? Replies.failure(ErrorCode.DISCONNECTED, "lost") : reply;
    run(first, () -> first.vfs().unlink(ROOT, directory, name("link0")));
    cluster.await("a repeat", 5, () -> sent.getOrDefault(BodyCase.APPLY_CHANGES, 0) > 1);
    run(first, () -> first.vfs().unlink(ROOT, directory, name("link1")));
    tamperReply = reply -> reply;
    pass(1);
    List<String> names = new ArrayList<>();
    run(second, () -> names.addAll(list(second, directory)));
    return names;
  }

  // ---- names before bytes

  @Test
  void membersHearOfNoFileThatTheLogLacks() {
    start(BehindRules.PRODUCTION);
    holding.add(BodyCase.APPLY_CHANGES);
    assertThat(writesOfALostFile()).isZero();
  }

  @Test
  void leaseThatIsGivenInAdvanceIsCaught() {
    start(BehindRules.PRODUCTION);
    List<LeaseGrant> grants = new ArrayList<>();
    tamperReply =
        reply -> {
          reply
              .getApplyChanges()
              .getFileLeasesList()
              .forEach(lease -> grants.add(lease.getGrant()));
          return reply;
        };
    run(first, () -> write("earlier"));
    pass(0.5);
    forge =
        request -> {
          if (!request.hasApplyChanges()) {
            return null;
          }
          long inode = request.getApplyChanges().getChanges(0).getInode();
          ApplyChangesReply.Builder early = ApplyChangesReply.newBuilder();
          early.addFileLeasesBuilder().setInode(inode).setGrant(grants.get(0));
          return Reply.newBuilder().setApplyChanges(early).build();
        };
    assertThat(writesOfALostFile()).isEqualTo(3);
  }

  private int writesOfALostFile() {
    sent.clear();
    run(first, () -> write("lost"));
    pass(0.5);
    first.host().crash();
    assertThat(outcome(second, () -> read(second, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
    return sent.getOrDefault(BodyCase.WRITE_OBJECT, 0);
  }
}
