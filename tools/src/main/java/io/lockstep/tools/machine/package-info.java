/**
 * One of several machines: how it becomes part of a cluster, starts its processes, and leaves. Runs
 * on the caller's thread.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools.machine;
