package io.lockstep.wire.netty.room;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.netty.room.RoomQueue.Turn;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RoomQueueTest {
  private final RoomQueue turns = new RoomQueue(800);
  private final List<String> woken = new ArrayList<>();

  private Turn ask(String party, int bytes) {
    return turns.ask(party, bytes, () -> woken.add(party));
  }

  private List<Turn> flood(String party) {
    return Stream.generate(() -> ask(party, 10)).limit(100).toList();
  }

  @Test
  void floodLeavesRoomForAnotherParty() {
    assertThat(flood("flood").stream().filter(Turn::isGranted)).hasSize(70);
    assertThat(ask("other", 80).isGranted()).isTrue();
  }

  @Test
  void turnsOfOnePartyKeepTheirOrder() {
    Turn first = ask("one", 690);
    Turn large = ask("one", 100);
    Turn small = ask("one", 1);
    assertThat(small.isGranted()).isFalse();

    first.end();
    assertThat(List.of(large, small)).allMatch(Turn::isGranted);
    assertThat(woken).hasSize(2);
  }

  @Test
  void smallTurnsDoNotKeepALargeOneOut() {
    List<Turn> flood = flood("flood");
    Turn large = ask("other", 200);
    assertThat(ask("third", 1).isGranted()).isFalse();

    flood.subList(0, 15).forEach(Turn::end);
    assertThat(large.isGranted()).isTrue();
  }

  @Test
  void endedTurnsLeaveNothingWhetherTheyWereGrantedOrNot() {
    List<Turn> flood = flood("flood");
    flood.subList(50, 100).forEach(Turn::end);
    flood.forEach(Turn::end);

    assertThat(turns.usedBytes()).isZero();
    assertThat(turns.waitingCount()).isZero();
  }
}
