/**
 * Backs up volumes with restic, and restores them (P24). restic reads a mounted snapshot, and owns
 * the format; Lockstep adds only tags. Each job of {@code backup run} has a thread of its own;
 * other commands use the main thread.
 */
package io.lockstep.tools.backup;
