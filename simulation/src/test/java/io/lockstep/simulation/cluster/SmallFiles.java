package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.disk.Damage;
import io.lockstep.storage.rows.ObjectKey;

/** The two places for the bytes of a small file that was synced a moment ago (P35). */
enum SmallFiles {
  IN_ROWS,
  IN_FILES;

  Variants variants() {
    return applyTo(Variants.production());
  }

  Variants applyTo(Variants variants) {
    return this == IN_ROWS ? variants : variants.withoutInline();
  }

  /** A failed sync of the rows also ends the daemon. */
  void failNextSync(StorageNode node) {
    if (this == IN_ROWS) {
      node.disk().failRows(1);
    } else {
      node.disk().failObjectSyncs(1);
    }
  }

  /** Damages the only object of this daemon. */
  void damage(StorageNode node, ObjectKey object, Damage kind) {
    assertThat(this == IN_ROWS ? node.disk().damageRow(object, kind) : node.disk().damage(kind))
        .as("the damage has hit")
        .isTrue();
  }
}
