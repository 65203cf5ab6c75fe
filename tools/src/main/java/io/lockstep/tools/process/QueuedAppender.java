package io.lockstep.tools.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes log lines on a thread of its own, so that nobody waits for the log's disk or pipe.
 * Logback's AsyncAppender cannot be flushed, and does not say what it has dropped. Any thread may
 * call it.
 */
final class QueuedAppender extends UnsynchronizedAppenderBase<ILoggingEvent> {
  static final int LINES_MAX = 4096;

  private static final long FLUSH_MS = 2_000;

  private final Appender<ILoggingEvent> target;
  private final AtomicLong dropped = new AtomicLong();
  private final ExecutorService writer =
      new ThreadPoolExecutor(
          1,
          1,
          0,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(LINES_MAX),
          new DefaultThreadFactory("log", true),
          (_, _) -> dropped.incrementAndGet());

  QueuedAppender(Appender<ILoggingEvent> target) {
    this.target = target;
    setContext(target.getContext());
    start();
  }

  @Override
  protected void append(ILoggingEvent event) {
    event.prepareForDeferredProcessing();
    writer.execute(() -> write(event));
  }

  private void write(ILoggingEvent event) {
    target.doAppend(event);
    long count = dropped.getAndSet(0);
    if (count > 0) {
      String name = QueuedAppender.class.getName();
      String text = "this log could not be written for a while, so it lacks " + count + " lines";
      target.doAppend(
          new LoggingEvent(
              name, ((LoggerContext) context).getLogger(name), Level.WARN, text, null, null));
    }
  }

  /** Waits briefly until the lines so far are written. */
  void flush() {
    CompletableFuture.runAsync(() -> {}, writer)
        .completeOnTimeout(null, FLUSH_MS, TimeUnit.MILLISECONDS)
        .join();
  }

  @Override
  public void stop() {
    super.stop();
    writer.execute(target::stop);
    writer.shutdown();
  }
}
