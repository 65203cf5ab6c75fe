package io.lockstep.tools.events;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** No warning is lost, whatever happens to the leader, the program or the follower. */
class EventFollowerTest implements EventSource, EventFollower.Sink, Clock {
  @TempDir Path directory;
  private final List<EventRow> history = new ArrayList<>();
  private final List<String> passed = new ArrayList<>();
  private OptionalLong saved = OptionalLong.empty();
  private ErrorCode answer = ErrorCode.OK;
  private String diesAt = "";
  private long dropped;
  private long nowMs = 1000;

  @Override
  public long nowNs() {
    return nowMs * 1_000_000;
  }

  @Override
  public long wallTimeNs() {
    return nowNs();
  }

  @Override
  public ListEventsReply page(ListEvents wanted) throws Outcome {
    if (!answer.isOk()) {
      throw new Outcome(answer, "no");
    }
    long after = wanted.hasAgeMsMax() ? nowMs - wanted.getAgeMsMax() : wanted.getAfter();
    return ListEventsReply.newBuilder()
        .addAllEvents(history.stream().filter(event -> event.getId() > after).toList())
        .setCursor(history.stream().mapToLong(EventRow::getId).max().orElse(0))
        .setDroppedWarning(dropped)
        .build();
  }

  @Override
  public void onEvent(EventRow event) throws InterruptedException {
    if (event.getKind().equals(diesAt)) {
      throw new InterruptedException();
    }
    passed.add(event.getKind());
  }

  @Override
  public void onPosition(long id) {
    saved = OptionalLong.of(id);
  }

  private void happen(String kind) {
    history.add(EventRow.newBuilder().setId(++nowMs).setKind(kind).setWarning(true).build());
  }

  private EventFollower start() {
    return new EventFollower(this, this, this, saved, 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "b"})
  void nextFollowerBeginsWithTheWarningThatWasUnderWay(String last) throws Exception {
    happen("old");
    EventFollower first = start();
    happen("a");
    happen("b");
    diesAt = last;
    assertThatThrownBy(first::poll).isInstanceOf(InterruptedException.class);
    diesAt = "";
    happen("c");
    start().poll();
    assertThat(passed).containsExactly("a", "b", "c");
  }

  @Test
  void longSilenceIsOneWarningAndLosesNothing() throws Exception {
    EventFollower follower = start();
    answer = ErrorCode.TIMED_OUT;
    happen("a");
    for (int i = 0; i < 9; i++) {
      follower.poll();
      assertThat(passed).hasSize(i < 3 ? 0 : 1);
      nowMs += 10_000;
    }
    answer = ErrorCode.OK;
    follower.poll();
    assertThat(passed).containsExactly("cluster-silent", "cluster-back", "a");
    answer = ErrorCode.NOT_PERMITTED;
    assertThatThrownBy(follower::poll).isInstanceOf(Outcome.class);
  }

  @Test
  void followerThatAnUpgradeHasOutdatedWarnsAndEnds() throws Exception {
    EventFollower outdated = start();
    outdated.poll();
    answer = ErrorCode.WRONG_VERSION;
    outdated.poll();
    happen("a");
    nowMs += 30_000;
    assertThatThrownBy(outdated::poll).isInstanceOf(Outcome.class);
    answer = ErrorCode.OK;
    start().poll();
    assertThat(passed).containsExactly("cluster-silent", "a");
  }

  @ParameterizedTest
  @ValueSource(longs = {5, 5000})
  void positionOutsideTheHistoryIsAWarning(long position) throws Exception {
    saved = OptionalLong.of(position);
    dropped = 6;
    happen("a");
    EventFollower follower = start();
    follower.poll();
    follower.poll();
    assertThat(passed).containsExactly("events-missed", "a");
  }

  @Test
  void failedProgramGetsTheSameTextAgain() throws Exception {
    EventView warning = EventView.of(EventTable.warning("k", "", "'\"$(touch ran)`touch ran`"));
    new WarningProgram(
            "cd " + Shell.quote(directory) + "; cat >>got; test $(wc -l <got) = 2",
            60_000,
            passed::add)
        .deliver(warning);
    assertThat(Files.readAllLines(directory.resolve("got")))
        .containsExactly(warning.json(), warning.json());
    assertThat(directory.resolve("ran")).doesNotExist();
    assertThat(passed).singleElement().asString().contains("exit code 1");
  }

  @Test
  void programThatHangsIsKilledWithItsChildren() throws Exception {
    String lock = Shell.quote(directory.resolve("lock"));
    EventView warning = EventView.of(EventRow.getDefaultInstance());
    assertThat(
            new WarningProgram("flock " + lock + " sleep 60 & wait", 300, passed::add).run(warning))
        .contains("was killed after 0.3 s (--timeout)");
    assertThat(new WarningProgram("flock " + lock + " true", 20_000, passed::add).run(warning))
        .isEmpty();
  }

  @Test
  void bookmarkHasOneOwnerAndRefusesDamage() throws Exception {
    try (Bookmark bookmark = new Bookmark(directory)) {
      assertThat(bookmark.read()).isEmpty();
      bookmark.save(7);
      assertThat(bookmark.read()).hasValue(7);
      assertThatThrownBy(() -> new Bookmark(directory)).hasMessageContaining("--state");
      Files.writeString(directory.resolve("position"), "7");
      assertThatThrownBy(bookmark::read).hasMessageContaining("delete it");
    }
  }
}
