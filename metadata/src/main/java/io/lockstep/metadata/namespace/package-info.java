/**
 * The namespace: inodes, directories, links and xattrs of all volumes, in an ordered key-value
 * store. This package is pure: each request brings its time and its replica set, and threads share
 * nothing. The master applies mutations on the thread of its log and answers queries from snapshots
 * on others.
 *
 * <p>{@link io.lockstep.metadata.namespace.Namespace} is the entry point. {@code KeyLayout}
 * describes the format.
 */
package io.lockstep.metadata.namespace;
