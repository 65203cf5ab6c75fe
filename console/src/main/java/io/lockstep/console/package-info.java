/**
 * The process {@code lockstep console}. One thread watches the cluster, one makes changes, and one
 * serves the browser from the latest sample. The page itself is among the resources.
 */
package io.lockstep.console;
