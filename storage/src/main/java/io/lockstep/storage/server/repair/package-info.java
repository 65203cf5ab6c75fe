/**
 * Makes copies equal: heal, settling, scrub, and copies of objects. The control agent decides; each
 * step on an object runs on its disk agent.
 */
package io.lockstep.storage.server.repair;
