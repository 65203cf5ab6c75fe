/**
 * The mirror service, and what it shares with the commands: the listing of mirrors, and the way to
 * a source. One thread watches the listing, and each mirrored volume has a thread of its own.
 */
package io.lockstep.tools.mirror;
