package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;

/** Lets tests of other packages make a certificate as {@code cluster init} does. Immutable. */
public final class FirstCertificate {
  private FirstCertificate() {}

  /** Replaces the secret of a cluster that has never run. */
  public static void make(ClusterDirectory directory) throws IOException, Outcome {
    Enrolment.first("test", directory);
  }
}
