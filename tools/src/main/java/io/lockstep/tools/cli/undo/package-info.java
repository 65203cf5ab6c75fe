/**
 * Deletes and reverts volumes so that it can be undone, and undoes it (P48). Used on the main
 * thread.
 */
package io.lockstep.tools.cli.undo;
