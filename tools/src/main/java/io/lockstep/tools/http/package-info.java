/**
 * Accepts the HTTP connections of metrics and of the console. Each port has one thread.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.tools.http;
