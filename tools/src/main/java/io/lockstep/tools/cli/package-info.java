/**
 * The command line, with one small class per command. Everything here runs on the main thread and
 * ends with exit code 0 (done), 1 (failed) or 2 (misuse).
 */
package io.lockstep.tools.cli;
