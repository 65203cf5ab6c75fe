package io.lockstep.simulation.disk;

import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.GrowingLayer;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.Relocation;
import io.lockstep.storage.store.Scatter;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/** One relocation of a {@link LayerCase}, split into the steps between which a daemon works. */
final class Relocating {
  interface Syncer {
    void sync(ObjectKey key) throws IOException, Outcome;
  }

  private final ObjectTable table;
  private final ObjectKey first;
  private final GrowingLayer layer;
  private final Relocation relocation;
  private final ArrayDeque<ObjectKey> unswitched = new ArrayDeque<>();
  private final List<ObjectKey> switched = new ArrayList<>();
  private boolean written;

  Relocating(Layers layers, ObjectTable table, Family family, ObjectKey first)
      throws IOException, Outcome {
    Scatter found = Scatter.find(layers, first, 0);
    this.table = table;
    this.first = first;
    this.layer = new GrowingLayer(layers, family);
    this.relocation = new Relocation(layer, found.linked());
    // The stored map is only a hint, so any group may be asked for.
    relocation.read(table.object(first), 0);
    relocation.read(table.object(first), Scatter.GROUP_BLOCKS);
  }

  boolean isEmpty() {
    return relocation.isEmpty();
  }

  /** Returns true after the last step. */
  boolean step(Syncer syncer) throws IOException, Outcome {
    if (!written) {
      written = true;
      try {
        relocation.write();
        unswitched.add(first);
      } catch (IOException e) {
        // The disk is full, or the family is gone.
      }
    } else if (!unswitched.isEmpty()) {
      ObjectKey key = unswitched.remove();
      switched.add(key);
      if (relocation.trySwitch(table.object(key)) && key.equals(first)) {
        relocation.relatives().stream().filter(each -> !each.equals(key)).forEach(unswitched::add);
      }
    } else {
      for (ObjectKey key : switched) {
        syncer.sync(key);
      }
      layer.close();
      return true;
    }
    return false;
  }
}
