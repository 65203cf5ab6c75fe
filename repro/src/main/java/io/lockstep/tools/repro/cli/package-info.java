/**
 * The commands of the reproductions, and of the processes that they start. Confined to the main
 * thread.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools.repro.cli;
