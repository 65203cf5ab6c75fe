package io.lockstep.storage.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.rows.Loans;
import org.junit.jupiter.api.Test;

class LinkingLoansTest {
  private final Loans<String> loans = new Loans<>();

  @Test
  void sweepDeletesNoLayerAfterALinkThatItHasNotSeen() {
    long before = loans.linkings("a");
    assertThat(loans.tryLinkInto("a")).isTrue();
    assertThat(loans.tryBeginDeleting("a", before)).isFalse();
  }

  @Test
  void nothingIsLinkedIntoAFamilyWhileItsLayersAreDeleted() {
    assertThat(loans.tryBeginDeleting("a", loans.linkings("a"))).isTrue();
    assertThat(loans.tryLinkInto("a")).isFalse();
    assertThat(loans.tryLinkInto("b")).isTrue();
    loans.endDeleting();
    assertThat(loans.tryLinkInto("a")).isTrue();
  }
}
