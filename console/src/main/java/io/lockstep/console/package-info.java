/**
 * The process {@code lockstep console}. One thread watches the cluster, one makes changes, and one
 * serves the browser from the latest sample. The page itself is among the resources.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.console;
