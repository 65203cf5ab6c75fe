/**
 * {@code volume check}: compares the members of each replica set with each other and with the
 * namespace.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools.check;
