package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessLogTest {
  @Test
  void keepsThreeOlderFilesOfAnyNameWithOneLineForEachEvent(@TempDir Path directory) {
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    var appender = ProcessLog.appender(context, directory.resolve("(a) 5%"));
    context.getLogger("test").addAppender(appender);
    for (int i = 1; i <= 5; i++) {
      appender.rollover();
      context.getLogger("test").warn("file {}", "a\n\033" + i);
    }
    appender.stop();

    assertThat(directory.toFile().list()).hasSize(4);
    assertThat(directory.resolve("(a) 5%")).content().endsWith("file a??5\n");
    assertThat(directory.resolve("(a) 5%.3")).content().endsWith("file a??2\n");
  }
}
