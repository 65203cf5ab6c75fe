package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.AppenderBase;
import io.lockstep.core.Await;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessLogTest {
  @Test
  void logThatHangsHoldsNobodyUpAndTellsWhatItLacks() {
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    CompletableFuture<Void> thawed = new CompletableFuture<>();
    Queue<String> lines = new ConcurrentLinkedQueue<>();
    var frozen =
        new AppenderBase<ILoggingEvent>() {
          @Override
          protected void append(ILoggingEvent event) {
            thawed.join();
            lines.add(event.getFormattedMessage());
          }
        };
    frozen.setContext(context);
    frozen.start();
    QueuedAppender queue = new QueuedAppender(frozen);
    context.getLogger("test").addAppender(queue);

    for (int i = 0; i <= QueuedAppender.LINES_MAX + 7; i++) {
      context.getLogger("test").warn("line {}", i);
    }
    thawed.complete(null);

    Await.until(
        "the last line is written", () -> lines.contains("line " + QueuedAppender.LINES_MAX));
    assertThat(lines).anyMatch(line -> line.endsWith("lacks 7 lines"));
    context.getLogger("test").warn("last");
    queue.flush();
    assertThat(lines).endsWith("last");
    queue.stop();
  }

  @Test
  void journalGetsWarningsAndErrorsWithTheirPriority() {
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    ByteArrayOutputStream stderr = new ByteArrayOutputStream();
    QueuedAppender journal = ProcessLog.journal(context, stderr);
    context.getLogger("a.Disk").addAppender(journal);

    context.getLogger("a.Disk").info("ready");
    context.getLogger("a.Disk").warn("slow\n<0>");
    context.getLogger("a.Disk").error("gone");

    Await.untilAsserted(() ->
        assertThat(stderr.toString(StandardCharsets.UTF_8))
            .isEqualTo("<4>Disk slow?<0>\n<3>Disk gone\n"));
    journal.stop();
  }

  @Test
  void stderrIsTheJournalOnlyIfSystemdNamesThatVeryFile(@TempDir Path stream) throws Exception {
    String named =
        Files.getAttribute(stream, "unix:dev") + ":" + Files.getAttribute(stream, "unix:ino");

    assertThat(JournalCopy.is(stream, named)).isTrue();
    assertThat(JournalCopy.is(stream.getParent(), named)).isFalse();
    assertThat(JournalCopy.is(stream, null)).isFalse();
  }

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
