package io.lockstep.storage.rows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The layer of a block cannot be found: its file is missing or cut, or the row of the map that
 * names it is damaged. The same goes for the row of an inline object. The object must be copied
 * from another member. Immutable.
 */
public final class LostLayer extends IOException {
  private static final long serialVersionUID = 1;

  private final transient @Nullable Path file;
  private final long offset;

  public LostLayer(Path file, long offset) {
    super("layer " + file + " is missing or ends before offset " + offset);
    this.file = file;
    this.offset = offset;
  }

  /** For a damaged row. */
  public LostLayer(String message) {
    super(message);
    this.file = null;
    this.offset = 0;
  }

  /** Whether somebody has put the file back. */
  public boolean isBack() throws IOException {
    return file != null && Files.exists(file) && Files.size(file) > offset;
  }
}
