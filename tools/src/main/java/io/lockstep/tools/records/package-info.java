/**
 * What the processes of this machine leave in files, so that commands find them: identity, port,
 * readiness, mounts. Runs on the caller's thread.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools.records;
