/**
 * The commands of the reproductions, and of the processes that they start. Confined to the main
 * thread.
 */
package io.lockstep.repro.cli;
