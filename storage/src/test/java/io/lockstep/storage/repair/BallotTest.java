package io.lockstep.storage.repair;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BallotTest {
  /** The bytes before a "!" match their checksum. */
  private static Ballot ballot(String text) {
    ByteBuffer bytes = ByteBuffer.wrap(text.replace("!", "").getBytes(UTF_8));
    return new Ballot(bytes, Math.max(0, text.indexOf('!')), bytes.limit());
  }

  @ParameterizedTest
  @CsvSource({
    "two share it,                        bad,     new new,     new",
    "two outweigh a checksum,             old!,    new new,     new",
    "all differ,                          bad,     new old!,    old",
    "two differ,                          bad,     old!,        old",
    "both match their checksums,          new!,    old!,        new",
    "no evidence,                         one,     two six,     one",
    "a tie,                               one,     one two two, one",
    "bytes beyond an end do not vote,     bad+new, old old+ne,  old+new",
    "an empty copy does not vote,         new,     ! !,         new",
    "a checksum covers the former length, bad+one, old!+two,    old+one",
    "a longer copy has lost a truncation, new,     older!,      new",
    "blocks are not mixed byte by byte,   ab,      xb xy,       ab"
  })
  void elects(String why, String own, String others, String elected) {
    List<Ballot> cast = Stream.of(others.split(" ")).map(BallotTest::ballot).toList();
    assertThat(UTF_8.decode(ballot(own).against(cast)).toString()).as(why).isEqualTo(elected);
  }

  @ParameterizedTest
  @CsvSource({
    "a longer copy has lost a truncation, older new, new",
    "only a longer copy has all of it,    ne newer,  new",
    "no copy has all of it,               n ne,      ne"
  })
  void replacesAnUnreadableBlock(String why, String others, String elected) {
    List<Ballot> cast = Stream.of(others.split(" ")).map(BallotTest::ballot).toList();
    assertThat(UTF_8.decode(Ballot.replacing(3, 3, cast)).toString()).as(why).isEqualTo(elected);
  }
}
