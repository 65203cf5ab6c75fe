package io.lockstep.storage.server.relay;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Payload;
import java.nio.ByteBuffer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StagedBytesTest {
  private final StagedBytes staged = new StagedBytes(32);
  private int references;

  private final Payload counted =
      new Payload() {
        @Override
        public int sizeBytes() {
          return 0;
        }

        @Override
        public ByteBuffer[] buffers() {
          return new ByteBuffer[0];
        }

        @Override
        public Payload retain() {
          references++;
          return this;
        }

        @Override
        public void release() {
          references--;
        }
      };

  /** Returns how many of 40 payloads of this mount are kept. */
  private long offer(long mount) {
    return offer(mount, "1");
  }

  private long offer(long mount, String volume) {
    return IntStream.range(0, 40)
        .filter(
            number -> staged.tryKeep(new StagedBytes.Key(mount, 1, number), volume, counted, 0, 0))
        .count();
  }

  @Test
  void oneMountGetsHalfOfThePlacesAndFreesThemByItsLowWater() {
    assertThat(offer(1)).isEqualTo(16);
    assertThat(offer(2)).isEqualTo(12);
    assertThat(offer(3)).isZero();
    assertThat(staged.tryKeep(new StagedBytes.Key(1, 1, 50), "1", counted, 10, 0)).isTrue();
    assertThat(staged.take(new StagedBytes.Key(1, 1, 9))).isNull();
    assertThat(references).isEqualTo(6 + 1 + 12);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "!places.tryTake(volume, 1); !places.tryTake(volume, 0)",
        "ofMount >= StagedWrite.OF_MOUNT_MAX; false",
        "other.mount == key.mount && other.number < lowWater; other.number < lowWater",
        "other.number < lowWater; false"
      })
  @Tag("long")
  void brokenLimitIsCaught(String rule, String mutant) {
    Patch.of(StagedBytes.class, rule, mutant)
        .assertCaughtBy(
            () -> new StagedBytesTest().oneMountGetsHalfOfThePlacesAndFreesThemByItsLowWater());
  }

  @Test
  void volumeThatFillsItsShareLeavesPlacesForAnother() {
    assertThat(offer(1) + offer(2) + offer(3)).isEqualTo(28);
    assertThat(offer(4, "2")).isEqualTo(3);
  }

  @Test
  void mountsThatKeepToTheAdviceAllGetPlaces() {
    for (long mount = 1; mount <= 8; mount++) {
      assertThat(staged.tryKeep(new StagedBytes.Key(mount, 1, 0), "1", counted, 0, 0)).isTrue();
    }
    assertThat(staged.placesOfMount()).isEqualTo(3);
  }

  @Test
  void placeIsFreeOnlyWhenItsWriteIsAnswered() {
    offer(1);
    offer(2);
    StagedBytes.Key key = new StagedBytes.Key(1, 1, 0);
    StagedBytes.Kept taken = staged.take(key);
    assertThat(offer(3)).isZero();

    staged.onWritten(key, taken);
    assertThat(offer(3)).isOne();
  }

  @Test
  void payloadIsGivenOutOnceAndOnlyUnderItsKey() {
    assertThat(staged.tryKeep(new StagedBytes.Key(1, 2, 3), "1", counted, 0, 0)).isTrue();
    assertThat(staged.tryKeep(new StagedBytes.Key(1, 2, 3), "1", counted, 0, 0))
        .as("a chain in a circle")
        .isFalse();
    assertThat(staged.take(new StagedBytes.Key(9, 2, 3))).as("another mount").isNull();
    assertThat(staged.take(new StagedBytes.Key(1, 9, 3))).as("another set").isNull();
    assertThat(staged.take(new StagedBytes.Key(1, 2, 3)).payload()).isSameAs(counted);
    assertThat(staged.take(new StagedBytes.Key(1, 2, 3))).isNull();
    assertThat(references).isOne();
  }

  @Test
  void payloadsAreReleasedWhenTheirTimeIsOver() {
    offer(1);
    staged.dropExpired(StagedBytes.LIFE_NS - 1);
    assertThat(references).isEqualTo(16);
    staged.dropExpired(StagedBytes.LIFE_NS);
    assertThat(references).isZero();
  }
}
