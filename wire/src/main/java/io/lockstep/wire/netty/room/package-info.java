/**
 * Shares a server's memory for frames and answers among its clients, and tells a busy server from
 * one that hangs (P46). All event loops of a server use the same objects, which are guarded by
 * their own monitors.
 */
package io.lockstep.wire.netty.room;
