/**
 * Options and arguments that several commands share. Confined to the main thread.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.cli.options;
