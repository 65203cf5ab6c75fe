package io.lockstep.storage.files;

import io.lockstep.core.ErrorCode;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.util.Locale;

/** Translates a disk failure into an error code. Immutable. */
public final class StoreFailure {
  private StoreFailure() {}

  /** NO_SPACE, ACCESS_DENIED, READ_ONLY or IO_ERROR. Java tells most apart only by text. */
  public static ErrorCode code(IOException failure) {
    if (failure instanceof AccessDeniedException) {
      return ErrorCode.ACCESS_DENIED;
    }
    String message = String.valueOf(failure.getMessage()).toLowerCase(Locale.ROOT);
    if (message.contains("no space left") || message.contains("quota exceeded")) {
      return ErrorCode.NO_SPACE;
    }
    return message.contains("read-only file system") ? ErrorCode.READ_ONLY : ErrorCode.IO_ERROR;
  }
}
