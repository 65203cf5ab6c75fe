/**
 * Checks what applications saw against what they were promised. The checkers do not depend on the
 * simulator, and also judge runs on real mounts. Start at {@link
 * io.lockstep.simulation.check.History}: the caller records what each client did and saw, with
 * times of one clock, and asks for the violations at the end.
 */
package io.lockstep.simulation.check;
