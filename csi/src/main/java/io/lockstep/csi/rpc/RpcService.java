package io.lockstep.csi.rpc;

import com.google.protobuf.Descriptors;
import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.StatusException;
import io.grpc.protobuf.lite.ProtoLiteUtils;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The handlers of one service. The type of a request names its method. Confined to its maker. */
public final class RpcService {
  private static final Logger LOG = LoggerFactory.getLogger(RpcService.class);

  /** Serves one call, and may block. */
  public interface Handler<T> {
    Message handle(T request) throws StatusException, Outcome, UserError, IOException;
  }

  private final Descriptors.ServiceDescriptor service;
  private final ServerServiceDefinition.Builder definition;

  public RpcService(Descriptors.ServiceDescriptor service) {
    this.service = service;
    this.definition = ServerServiceDefinition.builder(service.getFullName());
  }

  public RpcService answer(Message kind, Message always) {
    return serve(kind, _ -> always);
  }

  public <T extends Message> RpcService serve(T kind, Handler<T> handler) {
    String name =
        service.getMethods().stream()
            .filter(method -> method.getInputType().equals(kind.getDescriptorForType()))
            .findFirst()
            .orElseThrow()
            .getName();
    // A server parses no responses, so the marshaller of any type writes them.
    MethodDescriptor<T, Message> method =
        MethodDescriptor.newBuilder(
                ProtoLiteUtils.marshaller(kind),
                ProtoLiteUtils.<Message>marshaller(Empty.getDefaultInstance()))
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(MethodDescriptor.generateFullMethodName(service.getFullName(), name))
            .build();
    definition.addMethod(
        method,
        ServerCalls.asyncUnaryCall((request, caller) -> run(name, handler, request, caller)));
    return this;
  }

  private static <T> void run(
      String name, Handler<T> handler, T request, StreamObserver<Message> caller) {
    try {
      caller.onNext(handler.handle(request));
      caller.onCompleted();
    } catch (StatusException | Outcome | UserError | IOException e) {
      StatusException refusal = Refusals.of(e);
      LOG.warn("{}: {}", name, refusal.getMessage());
      caller.onError(refusal);
    }
  }

  ServerServiceDefinition definition() {
    return definition.build();
  }
}
