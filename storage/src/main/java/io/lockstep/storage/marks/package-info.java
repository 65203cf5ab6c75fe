/**
 * What one member remembers of one object beside its bytes: the newest token, the dirty mark, the
 * pending marks and the tombstone. Also the rules by which these change (I1, I5, P2, P7, P10, P15).
 *
 * <p>Pure: values and functions, no thread owns anything here. {@code storage.rows} keeps the
 * values, {@code storage.server} applies the rules.
 */
package io.lockstep.storage.marks;
