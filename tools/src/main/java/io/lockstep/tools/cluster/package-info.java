/**
 * How a command finds a cluster and sends requests to it. Runs on the caller's thread; replies
 * arrive on the transport's.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools.cluster;
