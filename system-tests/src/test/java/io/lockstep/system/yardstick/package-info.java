/**
 * Runs everyday commands under faults, on an ext4 and on a mount, and judges both with one checker.
 * Each {@code Habit} has a thread. The test's thread causes the faults.
 */
package io.lockstep.system.yardstick;
