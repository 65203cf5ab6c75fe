/** How commands print: tables, JSON, progress and next steps. Used on the main thread. */
package io.lockstep.tools.cli.output;
