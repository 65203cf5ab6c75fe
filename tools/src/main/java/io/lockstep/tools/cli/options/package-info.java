/** Options and arguments that several commands share. Confined to the main thread. */
package io.lockstep.tools.cli.options;
