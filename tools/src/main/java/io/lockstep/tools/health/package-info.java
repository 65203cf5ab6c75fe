/**
 * How a master or storage daemon watches its own disk and its start, and says why it is down.
 * {@code SelfCheck} is the door. The watches have threads of their own, since any other thread may
 * wait for the disk.
 */
package io.lockstep.tools.health;
