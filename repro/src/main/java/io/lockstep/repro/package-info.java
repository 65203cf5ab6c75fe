/**
 * Reproduces bugs of other systems. Real processes run the production classes, with one decision
 * changed through a constructor, under the same checkers as Lockstep. Production processes use
 * nothing from this package.
 */
package io.lockstep.repro;
