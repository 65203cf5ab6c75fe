/**
 * Requests that read, change and list objects. A request for an object runs on that object's disk
 * agent.
 */
package io.lockstep.storage.server.objects;
