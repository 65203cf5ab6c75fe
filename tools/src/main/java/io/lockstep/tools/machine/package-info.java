/**
 * One of several machines: how it becomes part of a cluster, starts its processes, and leaves. Runs
 * on the caller's thread.
 */
package io.lockstep.tools.machine;
