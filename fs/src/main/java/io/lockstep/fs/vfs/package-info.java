/**
 * The filesystem operations on inodes, names and handles, without any knowledge of FUSE. Each
 * operation is one call. It blocks until its deadline at most, and ends in a result or in an {@link
 * io.lockstep.core.Outcome}.
 *
 * <p>{@link io.lockstep.fs.vfs.Vfs} is the entry point. It asks the master for names and attributes
 * through a {@link io.lockstep.fs.calls.MasterPort} and leaves the bytes of files to {@link
 * io.lockstep.fs.calls.Contents}. All calls may come from any thread at the same time. {@link
 * io.lockstep.fs.handles.HandleTable} and {@link io.lockstep.fs.handles.OpenInodes} record what is
 * open. No lock is held while a message is under way.
 *
 * <p>Entries and attributes are kept only under directory leases ({@link io.lockstep.fs.vfs.Names},
 * {@link io.lockstep.fs.names.NameCache}). The master is asked for everything else. Sizes and times
 * that this mount holds under a file's lease replace those of the cache and of the master.
 */
package io.lockstep.fs.vfs;
