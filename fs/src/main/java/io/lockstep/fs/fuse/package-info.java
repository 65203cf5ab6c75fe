/**
 * Connects a mount to the kernel, without libfuse. {@link io.lockstep.fs.fuse.Mounter} mounts, and
 * returns a {@link io.lockstep.fs.fuse.FuseDevice}. {@link io.lockstep.fs.fuse.KernelRequest} reads
 * the requests that arrive there, {@link io.lockstep.fs.fuse.FuseOperations} turns each into one
 * call of the vfs, and {@link io.lockstep.fs.fuse.FuseReply} writes the answer. {@link
 * io.lockstep.fs.fuse.InitReply} chooses the features of the connection.
 *
 * <p>jnr-fuse gives the constants and structures of Linux, and its jnr-ffi makes the system calls.
 * Its filesystem classes are not used, because they give each <em>path</em> a node of its own. A
 * file that another mount replaces would share its kernel pages with its successor, two hard links
 * would have two sets of pages, and fstat or fchmod of an open file without a name would fail. Here
 * the nodes are our inodes, names are bytes in the request, and the kernel can be told to drop what
 * it keeps of an inode.
 *
 * <p>Threads: {@code fuse-N} take requests from the kernel and serve them to the end. Only requests
 * for locks are answered later, by the thread that receives lockd's answer ({@link
 * io.lockstep.fs.fuse.LockOperations}). {@code fuse-invalidate-N} tell the kernel what to drop,
 * because that may wait for a request. {@code sync-device} and {@code sync-round} make sync(2) wait
 * ({@link io.lockstep.fs.fuse.SyncDevice}). None of them ever touches the mount point.
 */
package io.lockstep.fs.fuse;
