/** Makes and deletes volumes and snapshots. All state is in the masters' log. */
package io.lockstep.csi.controller;
