/**
 * Keeps a volume equal to the snapshots of a volume in another cluster, as a client of both. Start
 * at {@link io.lockstep.mirror.MirrorWorker}.
 *
 * <p>One thread for each volume walks the changes and owns the position. It hands the work on
 * single files to a {@code TaskGroup} of threads. All of them block through {@code Threads}, so the
 * simulator runs the same code.
 */
package io.lockstep.mirror;
