/**
 * The settings of daemons, from flags and YAML. They are read and checked once, before anything
 * starts. Immutable.
 *
 * <p>Released: other programs may use what a release has offered here.
 */
package io.lockstep.tools.config;
