package io.lockstep.csi.rpc;

import com.google.errorprone.annotations.FormatMethod;
import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.util.Locale;

/**
 * The errors that callers get. After ABORTED and UNAVAILABLE, Kubernetes assumes that the call may
 * have had an effect, and repeats or undoes it. Other codes must leave nothing behind. Immutable.
 */
public final class Refusals {
  /** A message travels in a header of 8 KiB, where a character takes up to 9 bytes. */
  private static final int MESSAGE_CHARS_MAX = 700;

  private Refusals() {}

  @FormatMethod
  public static StatusException refusal(Status code, String format, Object... values) {
    String text = Shell.oneLine(String.format(Locale.ROOT, format, values));
    return code.withDescription(text.substring(0, Math.min(text.length(), MESSAGE_CHARS_MAX)))
        .asException();
  }

  /** Returns the value of a field, unless it is missing. */
  public static String required(String field, String value) throws StatusException {
    if (value.isEmpty()) {
      throw refusal(Status.INVALID_ARGUMENT, "%s is missing", field);
    }
    return value;
  }

  /** Whether Kubernetes would take this to mean that the call has had no effect. */
  public static boolean isFinal(Outcome outcome) {
    Status.Code code = code(outcome.code()).getCode();
    return code != Status.Code.ABORTED && code != Status.Code.UNAVAILABLE;
  }

  static StatusException of(Exception failure) {
    if (failure instanceof Outcome outcome) {
      return refusal(code(outcome.code()), "%s", outcome.getMessage());
    }
    if (failure instanceof UserError error) {
      return refusal(
          error.exitCode() == 2 ? Status.INVALID_ARGUMENT : Status.FAILED_PRECONDITION,
          "%s",
          error.getMessage());
    }
    if (failure instanceof IOException broken) {
      return refusal(Status.UNAVAILABLE, "%s", IoReason.withFile(broken));
    }
    return (StatusException) failure;
  }

  private static Status code(ErrorCode code) {
    return switch (code) {
      case NOT_FOUND -> Status.NOT_FOUND;
      case INVALID_ARGUMENT -> Status.INVALID_ARGUMENT;
      case ACCESS_DENIED, NOT_PERMITTED -> Status.PERMISSION_DENIED;
      case UNAUTHENTICATED -> Status.UNAUTHENTICATED;
      case RESOURCE_BUSY, NOT_SUPPORTED, WRONG_VERSION -> Status.FAILED_PRECONDITION;
      case NOT_ENOUGH_REPLICAS, NO_SPACE, QUOTA_EXCEEDED -> Status.RESOURCE_EXHAUSTED;
      // The request of a former process has won. The next call finds its result.
      case EXISTS -> Status.ABORTED;
      default -> Status.UNAVAILABLE;
    };
  }
}
