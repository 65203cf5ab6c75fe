package io.lockstep.fs.vfs;

import java.util.List;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on an {@link AheadWindow} that is open. */
public class AheadWindowOperations {
  private final AheadWindow window = AheadWindow.ofDirectories(0);

  public AheadWindowOperations() {
    for (int i = 0; i < 8; i++) {
      miss();
    }
  }

  @Operation
  public void miss() {
    window.onUse(1, false, 0);
  }

  @Operation
  public void fetch() {
    window.onFetched(List.of(2L));
  }

  @Operation
  public int size() {
    return window.size(0);
  }
}
