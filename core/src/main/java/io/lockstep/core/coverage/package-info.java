/** Marks that show which rare branches the simulator reaches. Any thread may use them. */
package io.lockstep.core.coverage;
