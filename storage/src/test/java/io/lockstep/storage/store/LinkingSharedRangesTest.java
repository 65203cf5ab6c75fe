package io.lockstep.storage.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.rows.OpenSharedRanges;
import org.junit.jupiter.api.Test;

class LinkingSharedRangesTest {
  private final OpenSharedRanges<String> sharedRanges = new OpenSharedRanges<>();

  @Test
  void sweepDeletesNoLayerAfterALinkThatItHasNotSeen() {
    long before = sharedRanges.linkings("a");
    assertThat(sharedRanges.tryLinkInto("a")).isTrue();
    assertThat(sharedRanges.tryBeginDeleting("a", before)).isFalse();
  }

  @Test
  void nothingIsLinkedIntoAFamilyWhileItsLayersAreDeleted() {
    assertThat(sharedRanges.tryBeginDeleting("a", sharedRanges.linkings("a"))).isTrue();
    assertThat(sharedRanges.tryLinkInto("a")).isFalse();
    assertThat(sharedRanges.tryLinkInto("b")).isTrue();
    sharedRanges.endDeleting();
    assertThat(sharedRanges.tryLinkInto("a")).isTrue();
  }
}
