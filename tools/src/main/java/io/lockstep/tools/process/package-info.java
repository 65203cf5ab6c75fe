/**
 * The main code of each process of a cluster, and what a process needs from its machine: log,
 * ports, shutdown. Threads belong to the parts that start them; the main thread only waits for the
 * end.
 */
package io.lockstep.tools.process;
