/**
 * What POSIX says about names and attributes. The master executes changes with these rules, and a
 * mount uses the same ones for the changes that it answers itself (P18). Pure: no class has shared
 * state.
 */
package io.lockstep.wire.posix;
