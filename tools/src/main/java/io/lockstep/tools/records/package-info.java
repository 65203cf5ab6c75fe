/**
 * What the processes of this machine leave in files, so that commands find them: identity, port,
 * readiness, mounts. Runs on the caller's thread.
 */
package io.lockstep.tools.records;
