/**
 * What a mount has answered and not yet sent (P18): the delegations that allow it, the changes that
 * wait for the master, and closed files whose bytes wait for the members. {@code
 * fs.vfs.WriteBehind} decides which changes come here. Callers' threads add; the agent of the mount
 * sends.
 */
package io.lockstep.fs.behind;
