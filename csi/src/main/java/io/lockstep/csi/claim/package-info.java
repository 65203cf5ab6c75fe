/**
 * Checks the names, sizes and options of a claim, and translates them for Lockstep. Has no state.
 */
package io.lockstep.csi.claim;
