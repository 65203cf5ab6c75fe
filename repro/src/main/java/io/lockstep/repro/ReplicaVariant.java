package io.lockstep.repro;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;

/** Whose decision about replicas a storage daemon makes: Longhorn's or Lockstep's. Immutable. */
public enum ReplicaVariant {
  /** Longhorn 1.8 before the fixes of its issues 9953 and 9942. */
  LONGHORN_BEFORE,
  LOCKSTEP;

  /** The variant with this name on the command line. */
  public static Optional<ReplicaVariant> named(String name) {
    return Arrays.stream(values()).filter(variant -> variant.toString().equals(name)).findFirst();
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
