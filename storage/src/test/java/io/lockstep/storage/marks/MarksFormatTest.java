package io.lockstep.storage.marks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.posix.Layouts;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class MarksFormatTest {
  private static final ObjectMarks FULL =
      new ObjectMarks(
          new Token(4, 2),
          new DirtyMark(new Token(4, 1), 7, 0),
          new TreeMap<>(Map.of(3, new Pending(9, 5), 2, new Pending(8, 4))),
          9,
          false,
          Copy.HALF,
          true,
          0x1234);

  private static final String FULL_BYTES =
      "01" // version
          + "0e" // present, healing, dirty
          + "0000000000000004" // newest
          + "0000000000000002"
          + "0000000000000009" // versions
          + "0000000000001234" // size
          + "0000000000000004" // dirty token
          + "0000000000000001"
          + "0000000000000007" // cycle
          + "00000000" // layer
          + "02" // pending
          + "00000002"
          + "0000000000000008"
          + "0000000000000004"
          + "00000003"
          + "0000000000000009"
          + "0000000000000005";

  @Test
  void bytesAreTheDocumentedOnes() throws Outcome {
    assertThat(HexFormat.of().formatHex(MarksFormat.encode(FULL))).isEqualTo(FULL_BYTES);
    assertThat(MarksFormat.decode(HexFormat.of().parseHex(FULL_BYTES))).isEqualTo(FULL);
    assertThat(HexFormat.of().formatHex(MarksFormat.encode(ObjectMarks.NONE)))
        .isEqualTo("01" + "00" + "00".repeat(32) + "00");
    ObjectMarks lost = ObjectMarks.NONE.withCopy(Copy.LOST).withoutRegions();
    assertThat(HexFormat.of().formatHex(MarksFormat.encode(lost)))
        .isEqualTo("01" + "14" + "00".repeat(32) + "00");
    assertThat(MarksFormat.decode(MarksFormat.encode(lost))).isEqualTo(lost);
    ObjectMarks missing = ObjectMarks.NONE.withCopy(Copy.MISSING);
    assertThat(HexFormat.of().formatHex(MarksFormat.encode(missing))).startsWith("0124");
    assertThat(MarksFormat.decode(MarksFormat.encode(missing))).isEqualTo(missing);
  }

  @Test
  void regionsFollowInVersionTwo() throws Outcome {
    ObjectMarks marks =
        FULL.withRegions(
            MarkedRegions.stored(Regions.of(1 << 20, 3 << 20), Regions.of(4096, Long.MAX_VALUE)));
    byte[] bytes = MarksFormat.encode(marks);
    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo(
            "02" + FULL_BYTES.substring(2) + "00010000010000000300" + "000100000001ffffffff");
    assertThat(MarksFormat.decode(bytes)).isEqualTo(marks);
    assertThat(marks.withoutRegions()).isEqualTo(FULL);
    assertThat(FULL.regions()).isEqualTo(MarkedRegions.stored(Regions.ALL, Regions.ALL));
    for (int length = 0; length < bytes.length; length++) {
      byte[] cut = Arrays.copyOf(bytes, length);
      assertThatThrownBy(() -> MarksFormat.decode(cut)).isInstanceOf(Outcome.class);
    }
  }

  @Test
  void labelComesLast() throws Outcome {
    ObjectMarks marks =
        FULL.withLabel(
            PieceLabel.newBuilder()
                .setFile(1)
                .setFileSet(2)
                .setOffset(3)
                .setLayout(
                    FileLayout.newBuilder()
                        .setHeadBytes(4)
                        .setSegmentBytes(5)
                        .setFloor(6)
                        .setChanges(7))
                .build());
    byte[] bytes = MarksFormat.encode(marks);

    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo(
            "01ce" + FULL_BYTES.substring(4) + "1234567".replaceAll("[1-7]", "000000000000000$0"));
    assertThat(MarksFormat.decode(bytes)).isEqualTo(marks);
    assertThatThrownBy(() -> MarksFormat.decode(Arrays.copyOf(bytes, bytes.length - 1)))
        .isInstanceOf(Outcome.class);
  }

  @Test
  void cutsFollowTheLabel() throws Outcome {
    PieceLabel.Builder label = PieceLabel.newBuilder().setFile(1);
    label.getLayoutBuilder().setChanges(7).addCutsBuilder().setOffset(8).setBelowInode(9);
    ObjectMarks marks = FULL.withLabel(label.build());
    byte[] bytes = MarksFormat.encode(marks);

    assertThat(HexFormat.of().formatHex(bytes))
        .endsWith("07" + "01" + "0000000000000008" + "0000000000000009");
    assertThat(MarksFormat.decode(bytes)).isEqualTo(marks);
    assertThatThrownBy(() -> MarksFormat.decode(Arrays.copyOf(bytes, bytes.length - 1)))
        .isInstanceOf(Outcome.class);
  }

  @Test
  void labelKeepsItsTail() throws Outcome {
    FileLayout layout =
        FileLayout.newBuilder()
            .setHeadBytes(1 << 20)
            .setSegmentBytes(1 << 20)
            .setFloor(3 << 20)
            .setTail(2 << 20)
            .build();
    ObjectMarks marks = FULL.withLabel(Layouts.label(1, 2, 0, layout));

    assertThat(MarksFormat.decode(MarksFormat.encode(marks))).isEqualTo(marks);
  }

  @Test
  void otherVersionAndCutBytesAreRefused() {
    byte[] bytes = MarksFormat.encode(FULL);
    byte[] newer = bytes.clone();
    newer[0] = 3;
    assertThatThrownBy(() -> MarksFormat.decode(newer))
        .isInstanceOfSatisfying(
            Outcome.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.WRONG_VERSION));
    for (int length = 0; length < bytes.length; length++) {
      byte[] cut = Arrays.copyOf(bytes, length);
      assertThatThrownBy(() -> MarksFormat.decode(cut)).isInstanceOf(Outcome.class);
    }
  }

  @Test
  void randomBytesAreRefusedOrReadButNeverBreak() {
    Random random = new Random(7);
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = MarksFormat.encode(FULL);
      bytes[1 + random.nextInt(bytes.length - 1)] ^= (byte) (1 << random.nextInt(8));
      try {
        assertThat(MarksFormat.decode(bytes)).isNotNull();
      } catch (Outcome e) {
        assertThat(e.code()).isEqualTo(ErrorCode.CORRUPT);
      }
    }
  }
}
