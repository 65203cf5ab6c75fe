/**
 * Makes and deletes volumes and snapshots. All state is in the masters' log.
 *
 * <p>Internal: other programs must not use this package.
 */
package io.lockstep.csi.controller;
