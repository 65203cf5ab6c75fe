package io.lockstep.tools.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.ListMarksReply;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class MarkMergeTest {
  private static final int PAGE = 3;

  private final List<Outcome> failures = new ArrayList<>();
  private final MarkMerge<String> merge = new MarkMerge<>(failures::add);
  private int pages;

  /** The multiples of {@code step} up to {@code last}. */
  private MarkMerge.Pages multiples(long step, long last) {
    return cursor -> {
      pages++;
      ListMarksReply.Builder page = ListMarksReply.newBuilder();
      for (long i = cursor + step; i <= last && page.getObjectsCount() < PAGE; i += step) {
        page.addObjectsBuilder().setInode(i);
      }
      return page.setEnd(page.getObjectsCount() < PAGE).build();
    };
  }

  private List<String> next(int count) {
    return merge.next(count).stream().map(each -> each.member() + each.state().getInode()).toList();
  }

  @Test
  void eachMemberListsAnObjectOnce() {
    merge.add("a", List.of(multiples(2, 8), multiples(3, 9)));
    merge.add("b", List.of(multiples(4, 12), multiples(1, 0)));
    assertThat(next(3)).containsExactly("a2", "a3", "a4", "b4");
    assertThat(next(100)).containsExactly("a6", "a8", "b8", "a9", "b12");
    assertThat(next(100)).isEmpty();
  }

  @Test
  void endlessListsAreReadOnlyAsFarAsNeeded() {
    merge.add("a", List.of(multiples(1, Long.MAX_VALUE), multiples(1000, Long.MAX_VALUE)));
    assertThat(next(10 * PAGE)).hasSize(10 * PAGE);
    assertThat(pages).isEqualTo(10 + 1);
  }

  @Test
  void memberThatFailsIsReportedOnceAndTheOthersGoOn() {
    MarkMerge.Pages failing =
        cursor -> {
          if (cursor > 0) {
            throw new Outcome(ErrorCode.TIMED_OUT, "a is away");
          }
          return multiples(1, 9).after(cursor);
        };
    merge.add("a", List.of(failing, failing));
    merge.add("b", List.of(multiples(5, 10)));
    assertThat(next(100)).containsExactly("a1", "a2", "a3", "b5", "b10");
    assertThat(failures).hasSize(1);
  }
}
