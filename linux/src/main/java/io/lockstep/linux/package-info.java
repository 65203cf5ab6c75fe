/**
 * The functions of the C library that the JDK lacks, with their constants, structures and errors.
 * No other module binds that library. Any thread may call them, and has its own errno.
 */
package io.lockstep.linux;
