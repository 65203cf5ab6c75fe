/**
 * What all parts of the master's server use: the log, the stored state, calls to daemons, and the
 * pool for queries. Each class names its thread.
 */
package io.lockstep.metadata.server.context;
