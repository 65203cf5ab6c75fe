package io.lockstep.wire.netty;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.Validity;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OptionalSslHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Locale;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/**
 * Sets up TLS 1.3 on connections, and says who is at their other end.
 *
 * <p>A client checks the certificate of the server before it sends anything. A server takes any
 * certificate, and judges it when the client says hello: TLS itself could refuse the client only
 * with a code, which often gets lost, instead of with a sentence.
 *
 * <p>Immutable.
 */
final class Tls {
  private static final String VERSION = "TLSv1.3";

  /** Closing does not wait longer for a peer that takes no bytes. */
  private static final long CLOSE_MS = 500;

  /**
   * Netty hands the key over in a store that stays in memory, and has an empty password. The
   * default type would stretch that password with thousands of hashes for each context.
   */
  private static final String KEY_STORE = "JKS";

  private Tls() {}

  /** Null if these credentials are for plain connections. */
  static SslContext server(Credentials credentials, Transport transport) {
    if (!(credentials instanceof Credentials.Certificate certificate)) {
      return null;
    }
    CertifiedKey key = certificate.key();
    try {
      return SslContextBuilder.forServer(key.key(), key.certificate(), key.authority())
          .sslProvider(transport.tls())
          .protocols(VERSION)
          .keyStoreType(KEY_STORE)
          .clientAuth(ClientAuth.OPTIONAL)
          .trustManager(ServerTrust.ANYBODY)
          .build();
    } catch (SSLException e) {
      throw new IllegalStateException("TLS cannot be used: " + e.getMessage(), e);
    }
  }

  /**
   * Null if these credentials are for plain connections.
   *
   * @param role of the client, which decides what its servers must be
   */
  static SslContext client(Credentials credentials, Role role, Transport transport) {
    if (credentials instanceof Credentials.Secret) {
      return null;
    }
    SslContextBuilder builder =
        SslContextBuilder.forClient()
            .sslProvider(transport.tls())
            .protocols(VERSION)
            // A peer is trusted for its role, wherever it is.
            .endpointIdentificationAlgorithm(null)
            .trustManager(new ServerTrust(credentials.proofKey(), role));
    if (credentials instanceof Credentials.Certificate certificate) {
      CertifiedKey key = certificate.key();
      builder.keyStoreType(KEY_STORE).keyManager(key.key(), key.certificate(), key.authority());
    }
    try {
      return builder.build();
    } catch (SSLException e) {
      throw new IllegalStateException("TLS cannot be used: " + e.getMessage(), e);
    }
  }

  /** Encrypts a client's connection. */
  static SslHandler handler(SslContext context, Channel channel) {
    SslHandler handler = context.newHandler(channel.alloc());
    handler.setCloseNotifyFlushTimeoutMillis(CLOSE_MS);
    return handler;
  }

  /**
   * Encrypts the connection of a client that begins with TLS. Any other client stays without, so
   * that it can be refused in words.
   *
   * @param tasks runs what is slow in handshakes
   */
  static OptionalSslHandler optionalHandler(SslContext context, Executor tasks) {
    return new OptionalSslHandler(context) {
      @Override
      protected SslHandler newSslHandler(ChannelHandlerContext ctx, SslContext used) {
        SslHandler handler = used.newHandler(ctx.alloc(), tasks);
        handler.setCloseNotifyFlushTimeoutMillis(CLOSE_MS);
        return handler;
      }
    };
  }

  /**
   * Who is at the other end of a server's connection, which has finished its TLS handshake. Throws
   * UNAUTHENTICATED if that is nobody of this cluster.
   */
  static Holder client(Channel channel, Credentials credentials, Instant now) throws Outcome {
    if (!(credentials instanceof Credentials.Certificate own)) {
      return Holder.OF_SECRET;
    }
    SslHandler tls = channel.pipeline().get(SslHandler.class);
    if (tls == null) {
      throw new Outcome(
          ErrorCode.UNAUTHENTICATED,
          "this cluster needs a certificate, not a secret: lockstep join TOKEN gets one");
    }
    X509Certificate shown;
    try {
      shown = (X509Certificate) tls.engine().getSession().getPeerCertificates()[0];
    } catch (SSLPeerUnverifiedException _) {
      return Holder.GUEST;
    }
    try {
      return Holder.verified(shown, own.key().authority(), now);
    } catch (Outcome e) {
      throw new Outcome(e.code(), "the certificate of the client " + e.getMessage());
    }
  }

  /** When the certificate of a server's client ends; null if the client has none. */
  static @Nullable Instant expiry(Channel channel) {
    SslHandler tls = channel.pipeline().get(SslHandler.class);
    try {
      return tls == null
          ? null
          : Validity.of((X509Certificate) tls.engine().getSession().getPeerCertificates()[0])
              .until();
    } catch (SSLPeerUnverifiedException _) {
      return null;
    }
  }

  /** Why a client's TLS handshake failed. */
  static Outcome refusal(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof CertificateException) {
        return new Outcome(ErrorCode.UNAUTHENTICATED, cause.getMessage());
      }
    }
    return new Outcome(
        ErrorCode.DISCONNECTED,
        "the server ended the TLS handshake; does it have a certificate of this cluster?");
  }

  /** What a server has seen of a TLS handshake that failed. */
  static String inWords(SSLException failure) {
    String message = String.valueOf(failure.getMessage());
    return message.toLowerCase(Locale.ROOT).contains("alert")
        ? "the client does not accept the certificate of this process"
        : "no TLS that this process understands: " + message;
  }
}
