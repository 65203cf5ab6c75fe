package io.lockstep.tools.metrics;

import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpChunkedInput;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.handler.stream.ChunkedStream;

/**
 * Answers the first request of a connection, then closes it. Confined to the thread of the port.
 */
final class HttpExchange extends SimpleChannelInboundHandler<HttpRequest> {
  private final Pages pages;
  private boolean answered;

  HttpExchange(Pages pages) {
    this.pages = pages;
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, HttpRequest request) {
    if (answered || request.decoderResult().isFailure()) {
      context.close();
      return;
    }
    answered = true;
    context.channel().config().setAutoRead(false);
    boolean get = request.method().equals(HttpMethod.GET);
    Pages.Page page = pages.get(get ? new QueryStringDecoder(request.uri()).rawPath() : "");
    HttpResponse head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, page.status());
    head.headers()
        .set(HttpHeaderNames.CONTENT_TYPE, page.type())
        .setInt(HttpHeaderNames.CONTENT_LENGTH, page.body().size())
        .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
    context.write(head);
    // In pieces, so that a client that does not read holds no copy of the whole page.
    context
        .writeAndFlush(new HttpChunkedInput(new ChunkedStream(page.body().newInput())))
        .addListener(ChannelFutureListener.CLOSE);
  }

  /** Logs nothing: a stranger could fill the log. */
  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    context.close();
  }
}
