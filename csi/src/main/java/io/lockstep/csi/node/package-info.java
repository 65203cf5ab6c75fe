/**
 * Mounts each volume once on a node (<i>stages</i> it), and binds that mount into pods
 * (<i>publishes</i> it). The mount table says what is mounted. Only child processes, with
 * deadlines, touch a mount, and nothing here deletes a tree.
 */
package io.lockstep.csi.node;
