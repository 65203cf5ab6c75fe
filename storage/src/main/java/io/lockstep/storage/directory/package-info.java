/**
 * The data directory of a storage daemon: its identity and lock, its small files, the directories
 * of replicas, the quarantine and the trash. It has no thread, and runs on that of the caller.
 *
 * <pre>
 * DIR/identity               kind, version, cluster, daemon
 * DIR/incarnation            kind, version, number of starts
 * DIR/stamp                  how new the directory is: see StampFile
 * DIR/revoked                the certificates that the daemon refuses: see RevocationFile
 * DIR/lock                   held while the daemon runs
 * DIR/db/                    RocksDB
 * DIR/db/SYNCED              kind, version, how many changes RocksDB has synced at least
 * DIR/db/DAMAGED             what an earlier run has found: see DamageNote
 * DIR/replicas/SET/replica   kind, version, set, volume, daemon
 * DIR/replicas/SET/objects/XX/INODE.0      bytes of the head layer; XX = last byte of INODE
 * DIR/replicas/SET/layers/FAMILY/LAYER     a former head, whose blocks several objects may share;
 *                                          the replica of a clone has hard links to such files
 * DIR/replicas/.gone-NAME    a replica or a large file that is being deleted
 * DIR/metadata-backups/      the master's automatic backups: see BackupDirectory
 * DIR/quarantine/            what a scan or verify removed, each with a file that says why
 * </pre>
 */
package io.lockstep.storage.directory;
