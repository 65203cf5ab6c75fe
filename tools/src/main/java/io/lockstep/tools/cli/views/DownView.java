package io.lockstep.tools.cli.views;

import io.lockstep.wire.message.DownReason;
import org.jspecify.annotations.Nullable;

/** Why a master or storage daemon is down, in its own words, as JSON shows it. Immutable. */
public record DownView(DownReason.Kind kind, String text, String directory) {
  /** Null if the process has given no reason. */
  public static @Nullable DownView of(DownReason reason) {
    return reason.getText().isEmpty()
        ? null
        : new DownView(reason.getKind(), reason.getText(), reason.getDirectory());
  }
}
