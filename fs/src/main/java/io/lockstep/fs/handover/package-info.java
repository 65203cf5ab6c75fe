/**
 * Lets a mount outlive its process (P17). The kernel's connection lives as long as any process has
 * its descriptor, and requests queue meanwhile. {@link io.lockstep.fs.handover.Handover} is the
 * door.
 *
 * <pre>
 *   mount process --- starts ---> keeper (a shell) --- starts ---> successor
 *         |                          | holds                           |
 *         +------ writes ---> /dev/fuse, state memory <--- reads ------+
 * </pre>
 *
 * <p>A process may be killed between any two instructions. So whatever it notes counts from one
 * store of one word on, and that store comes before the effect that the note speaks of.
 *
 * <p>Threads: each {@code fuse-N} writes its own slot. {@code fuse-handover} notes which writes
 * have been sent, and gives way to an upgrade. {@code fuse-keeper-watch} replaces a keeper that was
 * killed. A successor takes over on its main thread.
 */
package io.lockstep.fs.handover;
