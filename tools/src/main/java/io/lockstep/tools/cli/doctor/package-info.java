/**
 * What {@code lockstep doctor} finds, in the cluster's answers and on this machine. Used on the
 * main thread.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.cli.doctor;
