/**
 * The HTTP port of the console: who may ask, and the files of the page. It has one thread, and
 * knows no cluster.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.console.http;
