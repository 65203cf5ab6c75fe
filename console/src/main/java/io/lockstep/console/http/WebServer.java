package io.lockstep.console.http;

import io.lockstep.tools.http.HttpPort;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.CodecException;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpChunkedInput;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.stream.ChunkedStream;
import io.netty.handler.stream.ChunkedWriteHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The port of the console. Each connection has one request. Confined to its own thread. */
public final class WebServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(WebServer.class);
  private static final int CONNECTIONS_MAX = 128;
  private static final int FORM_BYTES_MAX = 4096;

  /** Longer than a snapshot may take. */
  private static final long CONNECTION_S = 90;

  private static final String POLICY =
      "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
          + " object-src 'none'; require-trusted-types-for 'script'";

  private final HttpPort http = new HttpPort("http", CONNECTIONS_MAX, CONNECTION_S);
  private final SslContext tls;
  private Channel port;
  private volatile Site site;

  /**
   * @param tls null = plain HTTP
   */
  public WebServer(SslContext tls) {
    this.tls = tls;
  }

  /** Returns the number of the port. Connections wait until {@link #serve}. */
  public int bind(InetSocketAddress address) throws IOException {
    ChannelFuture bound =
        http.bootstrap(this::accept)
            .option(ChannelOption.AUTO_READ, false)
            .bind(address)
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new IOException(bound.cause().getMessage(), bound.cause());
    }
    port = bound.channel();
    return ((InetSocketAddress) port.localAddress()).getPort();
  }

  public void serve(Site served) {
    site = served;
    port.config().setAutoRead(true);
  }

  private void accept(Channel connection) {
    if (tls != null) {
      connection.pipeline().addLast(tls.newHandler(connection.alloc()));
    }
    connection
        .pipeline()
        .addLast(
            new HttpServerCodec(),
            new HttpObjectAggregator(FORM_BYTES_MAX, true),
            new ChunkedWriteHandler(),
            new Exchange());
  }

  private static void send(Channel connection, Response response) {
    HttpResponse head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, response.status());
    head.headers()
        .set(HttpHeaderNames.CONTENT_TYPE, response.type())
        .setInt(HttpHeaderNames.CONTENT_LENGTH, response.body().size())
        .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)
        .set(HttpHeaderNames.CACHE_CONTROL, HttpHeaderValues.NO_STORE)
        .set(HttpHeaderNames.CONTENT_SECURITY_POLICY, POLICY)
        .set("cross-origin-resource-policy", "same-origin")
        .set("x-content-type-options", "nosniff");
    connection.write(head);
    connection
        .writeAndFlush(new HttpChunkedInput(new ChunkedStream(response.body().newInput())))
        .addListener(ChannelFutureListener.CLOSE);
  }

  @Override
  public void close() {
    http.close();
  }

  private final class Exchange extends SimpleChannelInboundHandler<FullHttpRequest> {
    private boolean answered;

    @Override
    protected void channelRead0(ChannelHandlerContext context, FullHttpRequest request) {
      if (answered || request.decoderResult().isFailure()) {
        context.close();
        return;
      }
      answered = true;
      Channel connection = context.channel();
      site.answer(request, ((InetSocketAddress) connection.remoteAddress()).getHostString())
          .whenComplete((response, failure) -> {
            if (failure == null) {
              send(connection, response);
            } else {
              exceptionCaught(context, failure);
            }
          });
    }

    /** Logs nothing that a stranger can cause. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      if (!(cause instanceof IOException || cause instanceof CodecException)) {
        LOG.error("a request failed", cause);
      }
      context.close();
    }
  }
}
