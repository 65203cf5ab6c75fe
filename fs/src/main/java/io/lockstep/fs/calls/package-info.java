/**
 * How an operation of the vfs calls the master and waits, all within one deadline (I10). Runs on
 * the thread of the operation.
 */
package io.lockstep.fs.calls;
