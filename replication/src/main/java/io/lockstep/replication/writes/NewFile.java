package io.lockstep.replication.writes;

import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A file that this mount has created before the master knows of it (P18). Its buffer takes writes
 * at once. Everything else waits for its first lease, so no member hears of a file that the log
 * lacks. Immutable but for its futures.
 *
 * @param logged gets the proposed lease when the log has the file, or the default instance if lockd
 *     has to be asked; null if the file is lost
 * @param leased completed when the buffer owns the lease, or its bytes are lost
 * @param hurry sends the file to the master without delay
 */
public record NewFile(
    Attributes attributes,
    LeaseProposal proposal,
    CompletableFuture<@Nullable LeaseGrant> logged,
    CompletableFuture<Void> leased,
    Runnable hurry) {}
