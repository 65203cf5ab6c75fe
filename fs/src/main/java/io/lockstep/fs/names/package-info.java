/**
 * The names and attributes that a mount keeps under directory leases (P14), and those that it has
 * lent to the kernel. Nothing here sends a message. Any thread may call; {@link
 * io.lockstep.fs.names.NameCache} and {@link io.lockstep.fs.names.KernelCachedNames} each guard
 * their parts with one lock.
 */
package io.lockstep.fs.names;
