package io.lockstep.storage.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ScrubPosition;
import java.util.List;
import org.junit.jupiter.api.Test;

class ScrubStateTest {
  @Test
  void damagedFileStaysNamedUntilTheNextScrubHasEnded() {
    ScrubState state = new ScrubState(1);
    state.onWrong(new ObjectKey(1, 7), List.of(0L));
    state.onTried(new ObjectKey(1, 7), 0, ScrubState.Result.LOST);

    state.onBegun(new ScrubPosition(0, 0, 0, 0));
    assertThat(state.row().getLostInode()).isEqualTo(7);

    state.onEnded(1);
    assertThat(state.row().getLostInode()).isZero();
  }
}
