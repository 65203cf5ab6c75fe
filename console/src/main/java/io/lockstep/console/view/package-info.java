/**
 * What the console shows, computed from the masters' answers. The records travel as JSON; {@code
 * json.d.ts} declares them for the page. No I/O.
 */
package io.lockstep.console.view;
