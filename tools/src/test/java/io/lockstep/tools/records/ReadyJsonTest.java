package io.lockstep.tools.records;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.ObjectMapper;

class ReadyJsonTest {
  private static final ProcessIdentity PROCESS = new ProcessIdentity(7, 8, "b");
  private static final ReadyFile MOUNT =
      new ReadyFile(
          "mount",
          PROCESS,
          "/a \"b\"\n/ü",
          9,
          new ReadyFile.Mounted("h:1", Long.MIN_VALUE, "demo"),
          new ProcessIdentity(1, 2, "c"),
          "-o ro",
          44);
  private static final ReadyFile MASTER =
      new ReadyFile("master", PROCESS, "h:2", 0, null, null, null, 0, 0);

  /** Earlier releases use data binding. It also shows a new component that the text lacks. */
  @Test
  void textIsThatOfDataBinding() throws IOException {
    for (ReadyFile ready : List.of(MOUNT, MASTER)) {
      String bound = new ObjectMapper().writeValueAsString(ready);
      assertThat(ready.toJson()).isEqualTo(bound);
      assertThat(ReadyFile.fromJson(bound)).contains(ready);
    }
  }

  @Test
  void otherVersionsMayHaveMoreOrFewerFields() throws IOException {
    String text =
        """
        {"role":"master","later":[{"role":1}],"process":{"pid":7,"startTicks":8,"boot":"b"},"address":"h:2"}
        """;
    assertThat(ReadyFile.fromJson(text)).contains(MASTER);
  }

  @Test
  void damagedTextIsNoFile() throws IOException {
    String text = MOUNT.toJson();
    for (int length = 0; length < text.length(); length++) {
      assertThat(ReadyFile.fromJson(text.substring(0, length))).isEmpty();
    }
    for (String other : List.of("null", "{}", "[]", text.replace(":44", ":true"))) {
      assertThat(ReadyFile.fromJson(other)).isEmpty();
    }
  }
}
