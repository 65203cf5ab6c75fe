/**
 * The settings of daemons, from flags and YAML. They are read and checked once, before anything
 * starts. Immutable.
 */
package io.lockstep.tools.config;
