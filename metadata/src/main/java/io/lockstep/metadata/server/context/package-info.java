/**
 * What all parts of the master's server use: the log, the stored state, calls to daemons, and the
 * pool for queries. Each class names its thread.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.metadata.server.context;
