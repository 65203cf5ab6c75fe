/**
 * What the console shows, computed from the masters' answers. The records travel as JSON; {@code
 * json.d.ts} declares them for the page. No I/O.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.console.view;
