package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.storage.rows.MapFormat.Header;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the stored bytes of block maps. */
class MapFormatTest {
  private static byte[] hex(String text) {
    return HexFormat.of().parseHex(text.replace(" ", ""));
  }

  @Test
  void headerHasItsGoldenBytes() throws IOException {
    Header header = new Header(1, 2, 3, 4, 5, 6);
    byte[] golden =
        hex(
            "01 0000000000000001 0000000000000002 0000000000000003"
                + " 0000000000000004 0000000000000005 0000000000000006");
    assertThat(MapFormat.encode(header)).isEqualTo(golden);
    assertThat(MapFormat.decodeHeader(golden)).isEqualTo(header);
  }

  @Test
  void groupHasItsGoldenBytes() throws IOException {
    long[] layers = new long[MapFormat.GROUP_BLOCKS];
    Arrays.fill(layers, 0, 3, 9);
    byte[] golden = hex("01 0003 0000000000000009 00fd 0000000000000000");
    assertThat(MapFormat.encode(layers)).isEqualTo(golden);
    assertThat(MapFormat.decodeGroup(golden)).isEqualTo(layers);
  }

  @Test
  void otherBytesAreRefused() {
    String layer = "0000000000000009";
    for (String row : List.of("", "01", "02 0100" + layer, "01 00ff" + layer, "01 0101" + layer)) {
      assertThatThrownBy(() -> MapFormat.decodeGroup(hex(row))).isInstanceOf(IOException.class);
      assertThatThrownBy(() -> MapFormat.decodeHeader(hex(row))).isInstanceOf(IOException.class);
    }
  }
}
