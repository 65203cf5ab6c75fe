/**
 * What a process tells about its work: {@code /metrics} and {@code /health} on an HTTP port, and
 * the numbers for {@code lockstep top}. The thread {@code metrics} owns the port and the latest
 * sample. It exists only if a port was asked for.
 */
package io.lockstep.tools.metrics;
