package io.lockstep.simulation.explore;

import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import java.util.Locale;

/** The rules about sizes (I15): those of production, or with one of them left out. Immutable. */
public enum SizeVariant {
  /** Production. */
  LOCKSTEP(SizeRules.PRODUCTION),

  /** A truncation does not wait for an earlier report. */
  TWO_SENDERS(
      new SizeRules() {
        @Override
        public boolean maySendSize(boolean anotherUnderWay) {
          return true;
        }
      }),

  /** A report counts bytes that no member has yet. */
  REPORTS_BUFFERED(
      new SizeRules() {
        @Override
        public long reportedSize(long received, long buffered) {
          return buffered;
        }
      }),

  /** A lease goes on after a report without an answer. */
  FORGETS_REPORT(
      new SizeRules() {
        @Override
        public boolean endsLeaseWithoutAnswer() {
          return false;
        }
      }),

  /** Settling logs the size under the token of the writer. */
  SHARES_TOKEN(
      new SizeRules() {
        @Override
        public Token settlingToken(Token seal, Token writer) {
          return writer.equals(Token.NONE) ? seal : writer;
        }
      }),

  /** Settling logs nothing if the size is right. */
  SKIPS_SAME_SIZE(
      new SizeRules() {
        @Override
        public boolean logsSettledSize(boolean wasDirty, long size, long length) {
          return size != length;
        }
      }),

  /** A lease from before a restart of all members may end clean. */
  TRUSTS_HOLDER(
      new SizeRules() {
        @Override
        public boolean taintsHolders() {
          return false;
        }
      }),

  /** The same after a change of lockd. */
  TRUSTS_REPORTED(
      new SizeRules() {
        @Override
        public boolean taintsReported(long grantedEpoch, long reopenedEpoch) {
          return false;
        }
      }),

  /** Members take changes of a former lockd's leases. */
  NO_FENCE(
      new SizeRules() {
        @Override
        public boolean isFenced(long term, long sweptTerm) {
          return false;
        }
      }),

  /** Members take the first change of a token at any length. */
  UNCHECKED_FIRST(
      new SizeRules() {
        @Override
        public boolean takesFirstChange(long length, long size) {
          return true;
        }
      }),

  /** A power cut may undo the length that a member has checked. */
  UNSYNCED_LENGTH(
      new SizeRules() {
        @Override
        public boolean syncsBeforeFirstChange(boolean resizedSinceSync) {
          return false;
        }
      });

  private final SizeRules rules;

  SizeVariant(SizeRules rules) {
    this.rules = rules;
  }

  public SizeRules rules() {
    return rules;
  }

  /** As on the command line. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
