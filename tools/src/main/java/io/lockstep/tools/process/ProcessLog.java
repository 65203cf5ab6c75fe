package io.lockstep.tools.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.RollingPolicyBase;
import ch.qos.logback.core.rolling.RolloverFailure;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.util.FileSize;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The log of a daemon, one line per event: the current file and three older ones, of 8 MiB each.
 * Without a log file, the log stays on stderr. Immutable.
 */
final class ProcessLog {
  /** A file name in a message cannot forge a line, or garble the terminal that shows the log. */
  static final String MESSAGE = "%replace(%msg){'[\\x00-\\x1f\\x7f-\\x9f]', '?'}%n";

  private static final String PATTERN =
      "%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level [%thread] %logger{0} " + MESSAGE;
  private static final int OLDER_FILES = 3;
  private static final long FILE_BYTES_MAX = 8L << 20;

  private ProcessLog() {}

  /** From now on, nobody waits for the log. The process must {@link #flush} it before it ends. */
  static void detach() {
    for (Appender<ILoggingEvent> direct : appenders()) {
      root().addAppender(new QueuedAppender(direct));
      root().detachAppender(direct);
    }
  }

  static void flush() {
    for (Appender<ILoggingEvent> each : appenders()) {
      if (each instanceof QueuedAppender queue) {
        queue.flush();
      }
    }
  }

  private static ch.qos.logback.classic.Logger root() {
    return (ch.qos.logback.classic.Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
  }

  private static List<Appender<ILoggingEvent>> appenders() {
    List<Appender<ILoggingEvent>> all = new ArrayList<>();
    root().iteratorForAppenders().forEachRemaining(all::add);
    return all;
  }

  /**
   * Sends all further log lines to {@code file}, unless it is null. Under systemd, warnings and
   * errors also reach the journal.
   */
  static void toFile(Path file) {
    if (file == null) {
      return;
    }
    LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
    root().detachAndStopAllAppenders();
    root().addAppender(new QueuedAppender(appender(context, file)));
    if (JournalCopy.is(Path.of("/proc/self/fd/2"), System.getenv("JOURNAL_STREAM"))) {
      root().addAppender(journal(context, System.err));
    }
    context.getLogger("io.lockstep").setLevel(Level.INFO);
  }

  static QueuedAppender journal(LoggerContext context, OutputStream stderr) {
    return JournalCopy.appender(encoder(context, JournalCopy.PREFIX + MESSAGE), stderr);
  }

  static RollingFileAppender<ILoggingEvent> appender(LoggerContext context, Path file) {
    RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
    appender.setContext(context);
    appender.setFile(file.toString());
    appender.setEncoder(encoder(context, PATTERN));
    appender.setRollingPolicy(new OlderFiles(file));
    appender.setTriggeringPolicy(bySize(context));
    appender.start();
    if (hasUnreadableEnd(file)) {
      // The kernel reads the last block before it appends, so every line would be lost.
      appender.rollover();
    }
    return appender;
  }

  private static boolean hasUnreadableEnd(Path file) {
    if (!Files.isRegularFile(file) || !Files.isReadable(file)) {
      return false;
    }
    try (FileChannel log = FileChannel.open(file)) {
      log.read(ByteBuffer.allocate(1), Math.max(0, log.size() - 1));
      return false;
    } catch (IOException _) {
      return true;
    }
  }

  static PatternLayoutEncoder encoder(LoggerContext context, String pattern) {
    PatternLayoutEncoder encoder = new PatternLayoutEncoder();
    encoder.setContext(context);
    encoder.setPattern(pattern);
    encoder.start();
    return encoder;
  }

  /** Logback's own policies take the path as a pattern, and fail if it has a percent sign. */
  private static final class OlderFiles extends RollingPolicyBase {
    private final Path file;

    OlderFiles(Path file) {
      this.file = file;
    }

    @Override
    public String getActiveFileName() {
      return file.toString();
    }

    @Override
    public void rollover() {
      try {
        for (int age = OLDER_FILES; age > 0; age--) {
          Path newer = age == 1 ? file : Path.of(file + "." + (age - 1));
          if (Files.exists(newer)) {
            Files.move(newer, Path.of(file + "." + age), StandardCopyOption.ATOMIC_MOVE);
          }
        }
      } catch (IOException e) {
        throw new RolloverFailure(file + " cannot be rotated", e);
      }
    }
  }

  private static SizeBasedTriggeringPolicy<ILoggingEvent> bySize(LoggerContext context) {
    SizeBasedTriggeringPolicy<ILoggingEvent> bySize = new SizeBasedTriggeringPolicy<>();
    bySize.setContext(context);
    bySize.setMaxFileSize(new FileSize(FILE_BYTES_MAX));
    bySize.start();
    return bySize;
  }
}
