/**
 * Requests that read, change and list objects. A request for an object runs on that object's disk
 * agent.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.storage.server.objects;
