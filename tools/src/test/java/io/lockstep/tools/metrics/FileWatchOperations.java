package io.lockstep.tools.metrics;

import io.lockstep.wire.message.FileReport;
import org.jetbrains.lincheck.datastructures.LongGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/** The operations that Lincheck runs on {@link FileWatch} with two mounts. */
public class FileWatchOperations {
  private static final FileReport REPORT = FileReport.newBuilder().setSpanNs(1).build();

  private final FileWatch watch = new FileWatch();

  @Operation
  public boolean onRenewal(@Param(gen = LongGen.class, conf = "1:2") long session) {
    return watch.onRenewal(session, REPORT, 0);
  }

  @Operation
  public int ask() {
    return watch.ask(0).getReportingCount();
  }
}
