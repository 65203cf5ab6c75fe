package io.lockstep.simulation.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the rows of production keep the contract that the simulator's model keeps. */
@Tag("long")
class RocksRowsTest extends RowStoreContract {
  @TempDir Path root;

  @Override
  RowMedium medium() throws IOException {
    return new RocksMedium(Files.createTempDirectory(root, "rows"));
  }
}
