package io.lockstep.csi.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class ListPageTest {
  @Test
  void tokenOutlivesItsEntry() throws Exception {
    ListPage<String> first = ListPage.of(List.of("c", "a", "b"), key -> key, "", 2);
    assertThat(first.entries()).containsExactly("a", "b");
    assertThat(ListPage.of(List.of("a", "c", "d"), key -> key, first.nextToken(), 2))
        .isEqualTo(new ListPage<>(List.of("c", "d"), ""));
  }

  @Test
  void foreignTokenAbortsTheListing() {
    assertThatThrownBy(() -> ListPage.of(List.of("a"), key -> key, "17", 0))
        .hasMessageContaining("ABORTED");
  }
}
