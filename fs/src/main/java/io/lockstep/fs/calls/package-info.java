/**
 * How an operation of the vfs reaches the master and the bytes of files, and how it waits, all
 * within one deadline (I10). It also records the operations under way. Runs on the thread of the
 * operation.
 */
package io.lockstep.fs.calls;
