package io.lockstep.tools.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.ConsoleAppender;
import org.slf4j.ILoggerFactory;
import org.slf4j.IMarkerFactory;
import org.slf4j.Logger;
import org.slf4j.helpers.BasicMarkerFactory;
import org.slf4j.spi.MDCAdapter;
import org.slf4j.spi.SLF4JServiceProvider;

/**
 * The initial log of each process: warnings on stderr. Daemons later switch to a log file ({@link
 * ProcessLog}). The launcher names this class to SLF4J, because Logback's own start searches every
 * jar for a configuration, which takes longer than most commands run. Confined to the thread that
 * logs first, then immutable.
 */
public final class LogToStderr implements SLF4JServiceProvider {
  private static final String PATTERN =
      "%d{HH:mm:ss.SSS} %-5level [%thread] %logger{0} " + ProcessLog.MESSAGE;
  private static final String API_VERSION = "2.0.99";

  private final LoggerContext context = new LoggerContext();
  private final IMarkerFactory markers = new BasicMarkerFactory();
  private final LogbackMDCAdapter values = new LogbackMDCAdapter();

  @Override
  public void initialize() {
    context.setName("lockstep");
    context.setMDCAdapter(values);
    ConsoleAppender<ILoggingEvent> stderr = new ConsoleAppender<>();
    stderr.setContext(context);
    stderr.setTarget("System.err");
    stderr.setEncoder(ProcessLog.encoder(context, PATTERN));
    stderr.start();
    ch.qos.logback.classic.Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.setLevel(Level.WARN);
    root.addAppender(stderr);
    String level = System.getProperty("lockstep.log");
    context.getLogger("io.lockstep").setLevel(Level.toLevel(level, Level.WARN));
    context.start();
  }

  @Override
  public ILoggerFactory getLoggerFactory() {
    return context;
  }

  @Override
  public IMarkerFactory getMarkerFactory() {
    return markers;
  }

  @Override
  public MDCAdapter getMDCAdapter() {
    return values;
  }

  @Override
  public String getRequestedApiVersion() {
    return API_VERSION;
  }
}
