/**
 * The programs that users run: the command line, the processes of a cluster, the quickstart.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools;
