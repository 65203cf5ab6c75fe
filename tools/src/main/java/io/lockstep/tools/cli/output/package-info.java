/**
 * How commands print: tables, JSON, progress and next steps. Used on the main thread.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.cli.output;
