package io.lockstep.storage.store;

import io.lockstep.storage.rows.Family;
import java.util.Set;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on {@link LinkedLayers}: a clone's link comes and goes. */
public class LinkedLayersOperations {
  private static final Family ORIGIN = new Family(1, 1);
  private static final Family CLONE = new Family(2, 2);
  private static final long LAYER = 7;

  private final LinkedLayers links = new LinkedLayers();

  public LinkedLayersOperations() {
    links.add(ORIGIN, LAYER, 4096);
  }

  @Operation
  public void link() {
    links.add(CLONE, LAYER, 4096);
  }

  @Operation
  public void unlink() {
    links.remove(CLONE, Set.of(LAYER));
  }

  @Operation
  public int kin() {
    return links.kinOf(ORIGIN).size();
  }

  @Operation
  public int common() {
    return links.common().size();
  }
}
