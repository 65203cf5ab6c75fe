/**
 * Turns the cluster's answers into the records that commands print, as tables or as JSON. Used on
 * the main thread.
 */
package io.lockstep.tools.cli.views;
