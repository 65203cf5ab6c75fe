package io.lockstep.tools.process;

import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.filter.ThresholdFilter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.OutputStreamAppender;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Copies warnings and errors to the journal of systemd, through stderr. Immutable. */
final class JournalCopy {
  /** The journal adds the time, and takes the priority from the prefix, as sd-daemon(3) says. */
  static final String PREFIX = "<%replace(%replace(%level){'WARN', '4'}){'ERROR', '3'}>%logger{0} ";

  private JournalCopy() {}

  /**
   * Whether this file is the journal's socket. A child inherits the variable, but may have another
   * stderr.
   *
   * @param stream the value of JOURNAL_STREAM: DEVICE:INODE
   */
  static boolean is(Path file, @Nullable String stream) {
    try {
      return stream != null
          && stream.equals(
              Files.getAttribute(file, "unix:dev") + ":" + Files.getAttribute(file, "unix:ino"));
    } catch (IOException _) {
      return false;
    }
  }

  /** It has a queue of its own, so that it still works when the disk of the log file hangs. */
  static QueuedAppender appender(PatternLayoutEncoder encoder, OutputStream stderr) {
    OutputStreamAppender<ILoggingEvent> direct = new OutputStreamAppender<>();
    direct.setContext(encoder.getContext());
    direct.setEncoder(encoder);
    direct.setOutputStream(stderr);
    direct.start();
    ThresholdFilter warnings = new ThresholdFilter();
    warnings.setLevel("WARN");
    warnings.start();
    QueuedAppender queue = new QueuedAppender(direct);
    queue.addFilter(warnings);
    return queue;
  }
}
