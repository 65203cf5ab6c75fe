package io.lockstep.tools.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.RollingPolicyBase;
import ch.qos.logback.core.rolling.RolloverFailure;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.util.FileSize;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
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

  /** Sends all further log lines to {@code file}, unless it is null. */
  static void toFile(Path file) {
    if (file == null) {
      return;
    }
    LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
    ch.qos.logback.classic.Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.detachAndStopAllAppenders();
    root.addAppender(appender(context, file));
    context.getLogger("io.lockstep").setLevel(Level.INFO);
  }

  static RollingFileAppender<ILoggingEvent> appender(LoggerContext context, Path file) {
    RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
    appender.setContext(context);
    appender.setFile(file.toString());
    appender.setEncoder(encoder(context, PATTERN));
    appender.setRollingPolicy(new OlderFiles(file));
    appender.setTriggeringPolicy(bySize(context));
    appender.start();
    return appender;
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
