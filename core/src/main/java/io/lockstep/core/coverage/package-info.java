/**
 * Marks that show which rare branches the simulator reaches. Any thread may use them.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.core.coverage;
