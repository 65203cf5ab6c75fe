/**
 * Sends messages over TCP with Netty: frames, the handshake, a server, and the connections of a
 * client.
 *
 * <p>Each connection is confined to one event loop, which never blocks. Other threads pass their
 * calls, answers and pushes to that loop. Connections share {@link
 * io.lockstep.wire.netty.SessionConnectionTable}, which is guarded by its own lock, and objects
 * that are guarded by atomics.
 *
 * <h2>Frame, version 1</h2>
 *
 * <pre>
 *   0        4      6    7    8           12         16
 *   +--------+------+----+----+-----------+----------+-- - - --+-- - - - --+--------+
 *   | total  | 'LS' | 1  |type| headerLen | flags 0  | header  | payload   | crc32c |
 *   | u32    | u16  | u8 | u8 | u32       | u32      | bytes   | bytes     | u32    |
 *   +--------+------+----+----+-----------+----------+-- - - --+-- - - - --+--------+
 *   |&lt;------------------------- total ----------------------------------------------&gt;|
 *   |&lt;------------------ covered by the checksum ------------------------&gt;|
 * </pre>
 *
 * All integers are big-endian. {@code header} is one Protobuf message, of the kind that {@code
 * type} names ({@link io.lockstep.wire.netty.FrameType}). {@code payload} is all bytes between
 * header and checksum. File data is always in the payload, never in Protobuf. The checksum is
 * CRC-32C (Castagnoli).
 *
 * <p>Limits: {@code headerLen} is at most {@link io.lockstep.core.Limits#HEADER_BYTES_MAX}, the
 * payload at most {@link io.lockstep.core.Limits#PAYLOAD_BYTES_MAX}. Until the handshake has
 * succeeded, {@code total} is at most 64 KiB. A frame that breaks any rule (length, magic, version,
 * type, flags, checksum, Protobuf) closes the connection, since the start of the next frame cannot
 * be found. Every later version begins with the same 16 bytes as version 1, so that a newer peer
 * can answer WRONG_VERSION in a HELLO_REPLY.
 *
 * <h2>Connection</h2>
 *
 * <pre>
 *   client                                   server
 *   (TLS 1.3 handshake, if the processes have certificates)
 *   HELLO (version, challenge, role)  --&gt;
 *                                     &lt;--    HELLO_REPLY (challenge, proof, who | code)
 *   HELLO_PROOF (proof)               --&gt;
 *                                     &lt;--    HELLO_REPLY (code)     once older connections are done
 *   REQUEST (call 1) ...              --&gt;
 *                                     &lt;--    REPLY (call 1), PUSH   in any order
 * </pre>
 *
 * <p>The proofs show that both sides know the secret of the cluster. With certificates, TLS has
 * shown more already, and the fingerprint of the cluster's authority takes the place of the secret.
 */
package io.lockstep.wire.netty;
