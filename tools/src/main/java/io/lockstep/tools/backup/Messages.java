package io.lockstep.tools.backup;

import java.util.function.Consumer;

/**
 * Where a backup or a restore says what it does. Immutable.
 *
 * @param progress steps, for a person who watches
 * @param notes what the user has to know, also in a log
 */
public record Messages(Consumer<String> progress, Consumer<String> notes) {}
