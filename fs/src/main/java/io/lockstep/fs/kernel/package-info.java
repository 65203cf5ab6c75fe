/**
 * Keeps the kernel's caches of names, attributes, sizes and pages right (P12, P14). {@link
 * io.lockstep.fs.kernel.KernelCaches} is the only door. Nothing here knows libfuse, or the layout
 * of a request.
 *
 * <p>This package acts on requests of the kernel. What a recalled lease takes back from the kernel
 * is with that lease: pages in {@code replication.pages}, attributes in {@link
 * io.lockstep.fs.vfs.KernelLoans}.
 *
 * <p>Threads: everything runs on the {@code fuse-N} thread of the request.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.fs.kernel;
