/**
 * For {@code --if-missing}: compares a volume or a mount that exists with what a command asks. All
 * classes are confined to their command's thread.
 */
package io.lockstep.tools.cli.repeat;
