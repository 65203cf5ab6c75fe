/**
 * The process {@code lockstep csi}, which Kubernetes and its sidecars call. Each call has a thread,
 * and may block. Each step of a call can be repeated, so the process may be killed at any time.
 */
package io.lockstep.csi;
