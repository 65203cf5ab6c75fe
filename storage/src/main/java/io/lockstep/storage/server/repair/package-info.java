/**
 * Makes copies equal: heal, settling, scrub, and copies of objects. The control agent decides; each
 * step on an object runs on its disk agent.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.storage.server.repair;
