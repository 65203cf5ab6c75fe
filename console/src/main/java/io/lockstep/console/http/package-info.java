/**
 * The HTTP port of the console: who may ask, and the files of the page. It has one thread, and
 * knows no cluster.
 */
package io.lockstep.console.http;
