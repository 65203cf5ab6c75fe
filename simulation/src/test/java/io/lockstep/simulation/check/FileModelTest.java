package io.lockstep.simulation.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.check.FileModel.Kind;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which states the model allows. A digit is a byte, and each file begins as a synced 111. */
class FileModelTest {
  private final FileModel model = new FileModel("file");

  @BeforeEach
  void syncThreeBytes() {
    append(0, 3);
    model.onSynced();
  }

  private void append(int offset, int length) {
    model.begin(Kind.APPEND, 0, length);
    model.onDone(offset, Promise.ACCEPTED);
  }

  private void fail(Kind kind, int offset, int length) {
    model.begin(kind, offset, length);
    model.onUncovered();
  }

  private static byte[] bytes(String digits) {
    byte[] bytes = new byte[digits.length()];
    for (int i = 0; i < bytes.length; i++) {
      bytes[i] = (byte) (digits.charAt(i) - '0');
    }
    return bytes;
  }

  private boolean allows(String digits) {
    model.onRead(bytes(digits));
    return model.violation().isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "WRITE, 2, 2, 1122",
    "TRUNCATE, 1, 0, 1",
    "TRUNCATE, 4, 0, 1110",
    "ALLOCATE, 2, 2, 1110",
    "ZERO, 2, 2, 1100",
    "PUNCH, 2, 2, 110"
  })
  void syncedChangeStays(Kind kind, int offset, int length, String after) {
    model.begin(kind, offset, length);
    model.onSynced();
    model.onBlackout();
    // An open change keeps the first read from deciding the second.
    fail(Kind.ALLOCATE, 0, 1);
    assertThat(allows(after)).isTrue();
    assertThat(allows("111")).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "111, true",
    "11102, true",
    "1112, true",
    "11, false",
    "111220, false",
    "10122, false"
  })
  void failedAppendMayBeTornButHarmsNothingElse(String found, boolean allowed) {
    fail(Kind.APPEND, 0, 2);
    assertThat(allows(found)).isEqualTo(allowed);
  }

  @ParameterizedTest
  @CsvSource({"111, true", "1, true", "11, false", "100, false"})
  void failedTruncationHappensWholeOrNotAtAll(String found, boolean allowed) {
    fail(Kind.TRUNCATE, 1, 0);
    assertThat(allows(found)).isEqualTo(allowed);
  }

  @ParameterizedTest
  @CsvSource({"3, 1113, true", "3, 0003, false", "0, 3, true", "0, 311, false", "1, 13, false"})
  void syncedAppendDecidesAnEarlierTruncation(int offset, String found, boolean allowed) {
    fail(Kind.TRUNCATE, 0, 0);
    append(offset, 1);
    model.onSynced();
    assertThat(allows(found)).isEqualTo(allowed);
  }

  @ParameterizedTest
  @CsvSource({"111, true", "11122, true", "1112, false", "11102, false"})
  void failedAppendIntoANewPieceIsWholeOrAbsent(String found, boolean allowed) {
    model.withPieces(4);
    fail(Kind.APPEND, 0, 2);

    assertThat(allows(found)).isEqualTo(allowed);
  }

  @ParameterizedTest
  @CsvSource({"111, false", "1112, true", "11123, true", "111234, false"})
  void snapshotHasWhatHadReturnedAndNothingLater(String found, boolean allowed) {
    append(3, 1);
    model.begin(Kind.APPEND, 0, 1);
    SnapshotImage.Expectation cut = model.atCut();
    model.onDone(4, Promise.ACCEPTED);
    append(5, 1);
    model.onFlushed();
    model.onBlackout();
    SnapshotImage.Entry file = new SnapshotImage.Entry(0644, ByteString.copyFrom(bytes(found)));
    SnapshotImage image = new SnapshotImage("s", 0, new TreeMap<>(Map.of("file", file)));

    assertThat(catchThrowable(() -> cut.judge(image)) == null).isEqualTo(allowed);
  }

  @Test
  void confirmedStateNeverChangesByItself() {
    fail(Kind.TRUNCATE, 1, 0);
    model.onSynced();
    assertThat(allows("111")).isTrue();
    assertThat(allows("1")).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"true", "false"})
  void onlyABlackoutTakesFlushedBytes(boolean blackout) {
    append(3, 1);
    model.onFlushed();
    if (blackout) {
      model.onBlackout();
    }
    assertThat(allows("111")).isEqualTo(blackout);
  }
}
