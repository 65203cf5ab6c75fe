/**
 * Backs up volumes with restic, and restores them (P24). restic reads a mounted snapshot, and owns
 * the format; Lockstep adds only tags. Everything here runs on the main thread of a command.
 */
package io.lockstep.tools.backup;
