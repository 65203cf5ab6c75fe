package io.lockstep.storage.store;

import io.lockstep.storage.files.ObjectBytes;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Says where the bytes of an object are, so that {@link OccupiedBlocks} can count them. */
interface BlockSource {
  boolean exists();

  long size();

  /** Null unless the object is inline. */
  @Nullable ObjectBytes inline();

  /** Null if the object is plain. */
  @Nullable BlockMap map();

  /** Its own file. Only for an object that is not inline. */
  Path path();
}
