package io.lockstep.replication.reads;

import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/** The operations that Lincheck runs on a {@link ChunkCache} with room for two chunks. */
@Param(name = "chunk", gen = IntGen.class, conf = "1:3")
public class ChunkCacheOperations {
  private final ChunkCache cache = new ChunkCache(2, 1);

  @Operation
  public void put(@Param(name = "chunk") int chunk) {
    cache.put(new ChunkCache.Key("file", chunk), new ChunkCache.Chunk(1, 1, null));
  }

  @Operation
  public boolean has(@Param(name = "chunk") int chunk) {
    return cache.get(new ChunkCache.Key("file", chunk)) != null;
  }
}
