/**
 * Checks the names, sizes and options of a claim, and translates them for Lockstep. Has no state.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.csi.claim;
