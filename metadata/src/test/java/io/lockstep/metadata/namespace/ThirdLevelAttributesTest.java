package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.wire.posix.Rights;
import org.junit.jupiter.api.Test;

/** Tests the attributes and conditions that feature level 3 adds (P19). */
class ThirdLevelAttributesTest {
  private final Tree tree = new Tree();

  private void raiseTo(int level) {
    try (KvStore.Batch batch = tree.store.begin()) {
      batch.put(Keys.of(StoredLevel.TABLE), Keys.numbers(level));
      batch.commit();
    }
  }

  @Test
  void olderFileNeverGetsATimeOfBirth() {
    raiseTo(FeatureLevel.SECOND);
    long old = tree.file(tree.root, "old");
    raiseTo(FeatureLevel.THIRD);
    long young = tree.file(tree.root, "young");
    long born = tree.now();
    Tree.ok(tree.set(tree.newAttributes(old).setMtimeNow(true)));
    Tree.ok(tree.set(tree.newAttributes(young).setMtimeNow(true)));
    assertThat(tree.attributes(old).hasBirth()).isFalse();
    assertThat(tree.attributes(young).getBirth().getSeconds()).isEqualTo(born);
  }

  @Test
  void changeThatWasAllowedForAFormerOwnerIsRefused() {
    raiseTo(FeatureLevel.THIRD);
    long file = tree.file(tree.root, "f");
    tree.caller =
        Tree.ROOT.toBuilder().setAllowedFor(Rights.ownerOf(tree.attributes(file))).build();
    Tree.ok(tree.set(tree.newAttributes(file).setUid(7)));
    assertThat(Tree.code(tree.set(tree.newAttributes(file).setMode(04777))))
        .isEqualTo(ErrorCode.NOT_PERMITTED);
  }
}
