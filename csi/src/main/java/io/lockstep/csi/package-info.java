/**
 * The process {@code lockstep csi}, which Kubernetes and its sidecars call. Each call has a thread,
 * and may block. Each step of a call can be repeated, so the process may be killed at any time.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.csi;
