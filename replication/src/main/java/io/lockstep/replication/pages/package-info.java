/**
 * The pages that the kernel keeps of files. It may do so only while the mount has a lease on the
 * file (P12).
 *
 * <p>{@link io.lockstep.replication.pages.KernelPages} decides, for each file and on the
 * replication agent, when the kernel has to drop them. {@link
 * io.lockstep.replication.pages.KernelCache} makes the calls into the kernel, on threads of its
 * own, because each may have to wait for a request.
 */
package io.lockstep.replication.pages;
