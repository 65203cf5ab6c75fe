package io.lockstep.wire;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.DirectoryAge;
import io.lockstep.wire.message.Tally;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * Makes and checks the tallies of storage daemons (P55). Mounts carry them to the log, and one that
 * is too high would make a sound disk an old copy at its next start. So a tally has a hash of its
 * number and of the instant at which its run began, which no mount learns. Immutable.
 */
public final class Tallies {
  private Tallies() {}

  /** The tally of a daemon whose directory has this age. */
  public static Tally of(ByteString daemon, DirectoryAge age) {
    return Tally.newBuilder()
        .setDaemon(daemon)
        .setIncarnation(age.getIncarnation())
        .setBatches(age.getTally())
        .setProof(proof(age, age.getTally()))
        .build();
  }

  /** Whether the run with this age has made the tally. */
  public static boolean isOf(Tally tally, DirectoryAge run) {
    return tally.getIncarnation() == run.getIncarnation()
        && tally.getProof() == proof(run, tally.getBatches());
  }

  private static long proof(DirectoryAge run, long batches) {
    ByteBuffer text = ByteBuffer.allocate(2 * Long.BYTES).putLong(run.getStartedNs());
    try {
      MessageDigest hash = MessageDigest.getInstance("SHA-256");
      return ByteBuffer.wrap(hash.digest(text.putLong(batches).array())).getLong();
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }
}
