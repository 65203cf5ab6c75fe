package io.lockstep.simulation.watched;

import com.google.protobuf.ByteString;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A name in a directory, and what it leads to. Confined to the simulation. */
record Place(Node directory, ByteString name, Timeline<Optional<Node>> target) {
  /** After all calls that have begun. Null if the name is free. */
  @Nullable Node node() {
    return target.newest().orElse(null);
  }

  @Override
  public String toString() {
    return directory.label + "/" + name.toStringUtf8();
  }
}
