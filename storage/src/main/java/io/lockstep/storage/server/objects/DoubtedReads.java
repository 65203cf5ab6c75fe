package io.lockstep.storage.server.objects;

import io.lockstep.storage.store.StoredObject;

/** Holds back a request for blocks on which the members have yet to vote (P37). */
public interface DoubtedReads {
  /** On the disk agent. True if the operation waits; it is then decided again, or fails. */
  boolean holds(RequestOperation operation, StoredObject object, long offset, long length);
}
