/**
 * What {@code lockstep doctor} finds, in the cluster's answers and on this machine. Used on the
 * main thread.
 */
package io.lockstep.tools.cli.doctor;
