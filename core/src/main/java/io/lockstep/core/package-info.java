/**
 * Types that several modules need and the JDK does not have: ids, epochs, error codes, limits,
 * clock, agents, durable files, checks.
 *
 * <p>Most of them are immutable. The others say in their last sentence what guards their state.
 */
package io.lockstep.core;
