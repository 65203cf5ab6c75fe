/**
 * {@code lockstep mirror}: volumes that follow a volume of another cluster. Confined to the main
 * thread.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.cli.mirror;
