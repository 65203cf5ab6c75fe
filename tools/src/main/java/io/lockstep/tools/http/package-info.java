/** Accepts the HTTP connections of metrics and of the console. Each port has one thread. */
package io.lockstep.tools.http;
