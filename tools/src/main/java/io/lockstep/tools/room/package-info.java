/**
 * Lets a master outlast a full disk (P47): its ballast, its wait for room, and the return of the
 * room that deleted rows take. The thread {@code master-room} looks at the disk, and {@code
 * master-reclaim} compacts the store.
 */
package io.lockstep.tools.room;
