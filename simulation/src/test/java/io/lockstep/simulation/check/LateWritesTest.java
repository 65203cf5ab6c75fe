package io.lockstep.simulation.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.check.FileChange.Promise;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The checkers allow late work only as far as it is promised (P33). */
class LateWritesTest {
  private final History history = new History();

  @ParameterizedTest
  @CsvSource({
    "ACCEPTED, cells, b, 20, true",
    "ACCEPTED, log, b, 20, true",
    "RECEIVED, cells, b, 20, false",
    "RECEIVED, log, b, 20, false",
    "ACCEPTED, cells, a, 20, false",
    "ACCEPTED, log, a, 20, false",
    "ACCEPTED, cells, b, 5, false",
    "ACCEPTED, log, b, 5, false",
    "ACCEPTED, cells, b, 40, false",
    "ACCEPTED, log, b, 40, false"
  })
  void onlyOthersMayMissUnsentWorkBetweenLapseAndFlush(
      Promise promise, String file, String reader, long atNs, boolean allowed) {
    if (file.equals("log")) {
      history.end(history.appends().begin("a", file, 1), promise, 2);
      history.appends().read(reader, file, 0, new int[0], true, atNs, atNs + 1);
    } else {
      history.end(history.begin("a", file, 0, 1, 1), promise, 2);
      history.read(reader, file, 0, 0, atNs, atNs + 1);
    }
    history.lapsed("a", file::equals, 10);
    history.sent("a", file, 15, 30);
    assertThat(history.violations().isEmpty()).isEqualTo(allowed);
  }

  @Test
  void lateWriteOverAForeignOneIsCaught() {
    History.Write late = history.begin("a", "cells", 0, 1, 1);
    history.end(late, Promise.ACCEPTED, 2);
    history.lapsed("a", file -> true, 10);
    history.end(history.begin("b", "cells", 0, 1, 11), Promise.DURABLE, 12);
    history.read("b", "cells", 0, late.value(), 20, 21);
    assertThat(history.violations()).isNotEmpty();
  }

  @ParameterizedTest
  @CsvSource({"a, false, true", "b, false, false", "a, true, false"})
  void lateWriteMayFollowAForeignSyncButNoChange(String lapsed, boolean changes, boolean allowed) {
    FileModel file = history.newFile("file");
    file.onOpened("a");
    byte value = file.begin(FileModel.Kind.WRITE, 0, 1);
    file.onDone(0, Promise.ACCEPTED);
    file.onUncovered();
    history.lapsed(lapsed, name -> true, 10);
    file.onOpened("b");
    if (changes) {
      file.begin(FileModel.Kind.ALLOCATE, 0, 1);
      file.onDone(0, Promise.ACCEPTED);
    }
    file.onSynced();
    file.onRead(new byte[changes ? 1 : 0]);
    file.onRead(new byte[] {value});
    assertThat(history.violations().isEmpty()).isEqualTo(allowed);
  }
}
