/**
 * Connects a mount to the kernel. jnr-fuse binds libfuse 2, and {@link
 * io.lockstep.fs.fuse.FuseOperations} turns each kernel request into one call of the vfs.
 *
 * <p>libfuse has two interfaces. The one that jnr-fuse wraps in classes gives each <em>path</em> a
 * node of its own. A file that another mount replaces would share its kernel pages with its
 * successor, two hard links would have two sets of pages, and fstat or fchmod of an open file
 * without a name would fail. This package therefore binds the other one, with jnr-fuse's own {@link
 * ru.serce.jnrfuse.LibFuse}. Its nodes are our inodes, its names are bytes in the request, and the
 * kernel can be told to drop what it keeps of an inode.
 *
 * <p>libfuse 2 knows the protocol only up to version 7.19. {@link io.lockstep.fs.fuse.InitReply}
 * completes its first answer, so that requests carry 1 MiB and a small write is one request. All
 * other requests use only libfuse's channel: {@link io.lockstep.fs.fuse.KernelRequest} reads them,
 * and {@link io.lockstep.fs.fuse.FuseReply} writes their answers. A call from libfuse back into
 * Java for each request would cost more.
 *
 * <p>Threads: {@code fuse-N} take requests from the kernel and serve them to the end. Only requests
 * for locks are answered later, by the thread that receives lockd's answer ({@link
 * io.lockstep.fs.fuse.LockOperations}). {@code fuse-invalidate-N} tell the kernel what to drop,
 * because that may wait for a request. None of them ever touches the mount point.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.fs.fuse;
