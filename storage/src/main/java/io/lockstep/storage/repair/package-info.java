/**
 * What one member does to its copy of an object during a heal or a settling. Begin with {@link
 * io.lockstep.storage.repair.Question}, which has all decisions as tables.
 *
 * <p>Pure and immutable. The disk agent and {@code lockstep explore repair} carry the verdicts out.
 */
package io.lockstep.storage.repair;
