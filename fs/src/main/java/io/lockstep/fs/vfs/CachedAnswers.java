package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.fs.names.NameCache;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ReadDirectoryReply;
import org.jspecify.annotations.Nullable;

/**
 * Shows what a mount would answer without a message, for the simulator's watcher. Each method
 * returns null if the mount would ask the master. No call counts as a use of the cache. Immutable.
 */
public final class CachedAnswers {
  private final Lookups lookups;
  private final Names names;

  CachedAnswers(Lookups lookups, Names names) {
    this.lookups = lookups;
    this.names = names;
  }

  public NameCache.@Nullable Found lookup(long parent, ByteString name) {
    return names.cache().unnoticed(() -> lookups.cachedEntry(parent, name));
  }

  public @Nullable Attributes attributes(long inode) {
    return names.cache().unnoticed(() -> lookups.cachedAttributes(inode));
  }

  public @Nullable ReadDirectoryReply listing(long directory) {
    return names.cache().unnoticed(() -> names.listing(directory));
  }
}
