/**
 * Keeps the bytes of writes that mounts have sent ahead, and passes them to the next member (P44).
 * Nothing here touches the disk. It runs on the threads of the transport.
 */
package io.lockstep.storage.server.relay;
