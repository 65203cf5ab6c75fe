/**
 * {@code lockstep mirror}: volumes that follow a volume of another cluster. Confined to the main
 * thread.
 */
package io.lockstep.tools.cli.mirror;
