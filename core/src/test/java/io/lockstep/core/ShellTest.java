package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class ShellTest {
  @Test
  void plainWordsStayAsTheyAre() {
    assertThat(Shell.quote("/home/zoë/.lockstep/a-1")).isEqualTo("/home/zoë/.lockstep/a-1");
    assertThat(Shell.quote("ro,metrics=host:9100")).isEqualTo("ro,metrics=host:9100");
  }

  @Test
  void bashReadsEachQuotedWordBack() throws IOException {
    List<String> words =
        new ArrayList<>(List.of("", "~", "[::1]:7", "$(echo x)", "it's\n\\n", "{a,b}"));
    for (char c = 1; c < 256; c++) {
      words.add(c + "a" + c);
    }
    String line = words.stream().map(Shell::quote).collect(Collectors.joining(" "));
    Process bash = new ProcessBuilder("bash").start();
    try (var script = bash.outputWriter(StandardCharsets.UTF_8)) {
      script.write("printf '%s\\0' " + line);
    }

    assertThat(line).doesNotContainPattern("\\p{Cc}");
    assertThat(new String(bash.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
        .isEqualTo(String.join("\0", words) + "\0");
  }
}
