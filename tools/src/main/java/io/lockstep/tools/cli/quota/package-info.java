/**
 * {@code lockstep quota}: the limits of users, groups and directories. Confined to the main thread.
 */
package io.lockstep.tools.cli.quota;
