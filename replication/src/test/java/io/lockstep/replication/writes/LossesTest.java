package io.lockstep.replication.writes;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.lockstep.core.ErrorCode;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.session.Counters;
import org.junit.jupiter.api.Test;
import org.junit.platform.commons.support.ReflectionSupport;
import org.slf4j.LoggerFactory;

class LossesTest {
  @Test
  void logNamesEachFileOnceUnlessItIsDeleted() {
    Logger logger = (Logger) LoggerFactory.getLogger(Losses.class);
    ListAppender<ILoggingEvent> lines = new ListAppender<>();
    lines.start();
    logger.addAppender(lines);
    try {
      Losses kept = of(4711);
      Losses deleted = of(4712);
      deleted.onDeleted();
      kept.add(ErrorCode.TIMED_OUT);
      kept.add(ErrorCode.TIMED_OUT);
      deleted.add(ErrorCode.TIMED_OUT);
    } finally {
      logger.detachAppender(lines);
    }

    assertThat(lines.list)
        .map(ILoggingEvent::getFormattedMessage)
        .filteredOn(line -> line.contains("inode 471"))
        .containsExactly("unsynced writes to inode 4711 may be lost: IO_ERROR");
  }

  private static Losses of(long inode) {
    Counters counters = ReflectionSupport.newInstance(Counters.class);
    return new Losses(
        counters, new WriteBuffer(inode, ctimeNs -> false), changed -> {}, code -> {}, code -> {});
  }
}
