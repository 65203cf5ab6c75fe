package io.lockstep.metadata.server;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.catalogue.IdentityOperations;
import io.lockstep.metadata.catalogue.IdentityRules;
import io.lockstep.metadata.catalogue.Ownership;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.TokenSecrets;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.CertificateReply;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.CreateTokenReply;
import io.lockstep.wire.message.Enrol;
import io.lockstep.wire.message.EnrolIdentity;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SigningKey;
import io.lockstep.wire.message.TokenRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.security.SecureRandom;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets machines and clients join: makes tokens, and signs certificates for those who have one.
 *
 * <p>The log decides who joins. A certificate is signed after that entry, and again if the request
 * is repeated. Secrets of tokens are neither stored nor logged, only their hashes.
 *
 * <p>Runs on the query threads, because a signature takes a millisecond. Immutable, but for its
 * {@link CommandReplyCache}.
 */
final class Certificates {
  static final Set<BodyCase> KINDS =
      Set.of(
          BodyCase.CREATE_TOKEN,
          BodyCase.ENROL,
          BodyCase.RENEW_CERTIFICATE,
          BodyCase.GET_SIGNING_KEY,
          BodyCase.LIST_IDENTITIES,
          BodyCase.DESCRIBE_CLIENT);

  private static final Logger LOG = LoggerFactory.getLogger(Certificates.class);
  private static final int TOKEN_VERSION = 1;
  private static final int SECRET_BYTES = 16;
  private static final int USES_MAX = 1_000;
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long DAY_S = 86_400;
  private static final long TOKEN_LIFE_MAX_S = 30 * DAY_S;

  private final MasterContext ports;
  private final QueryThreads threads;
  private final ProcessScopedParts.MasterName name;
  private final IdentityOperations identities = new IdentityOperations(IdentityRules.PRODUCTION);
  private final SecureRandom random = new SecureRandom();
  private final CommandReplyCache tokens = new CommandReplyCache();

  Certificates(MasterContext ports, QueryThreads threads, ProcessScopedParts.MasterName name) {
    this.ports = ports;
    this.threads = threads;
    this.name = name;
  }

  /** Called on any thread. */
  void onRequest(Request request, Responder responder) {
    run(() -> serve(request, responder), responder);
  }

  private interface Step {
    void run() throws Outcome;
  }

  private void run(Step step, Responder responder) {
    // Not in the turn of the session that the peer has announced: it may be of another client.
    threads.execute(
        Long.MIN_VALUE + Integer.toUnsignedLong(responder.peer().holder().name().hashCode()),
        () -> {
          try {
            step.run();
          } catch (Outcome e) {
            responder.fail(e.code(), e.getMessage());
          }
        },
        code -> responder.fail(code, "the master cannot answer this now"));
  }

  private void serve(Request request, Responder responder) throws Outcome {
    switch (request.getBodyCase()) {
      // A second token for the same name would replace the one that the command has printed.
      case CREATE_TOKEN ->
          tokens.serveOnce(
              request,
              responder,
              first -> run(() -> createToken(request.getCreateToken(), first), first));
      case ENROL -> enrol(request.getEnrol(), responder);
      case RENEW_CERTIFICATE ->
          renew(request.getRenewCertificate().getRequest().toByteArray(), responder);
      case GET_SIGNING_KEY -> responder.reply(signingKey(responder.peer().holder()));
      case LIST_IDENTITIES ->
          responder.reply(read(state -> new IdentityListing(state).all(ports.wallTimeNs())));
      case DESCRIBE_CLIENT ->
          responder.reply(
              read(state ->
                  new IdentityListing(state)
                      .of(responder.peer().holder(), name.cluster(), masters())));
      default -> responder.fail(ErrorCode.BAD_REQUEST, "not served: " + request.getBodyCase());
    }
  }

  private <T> T read(Function<KvReader, T> reader) throws Outcome {
    T found = ports.read(reader);
    if (found == null) {
      throw new Outcome(ErrorCode.CLOSING, "the master is closed");
    }
    return found;
  }

  private AuthorityRecord authority() throws Outcome {
    AuthorityRecord none = AuthorityRecord.getDefaultInstance();
    return read(state -> Objects.requireNonNullElse(new Identities(state).authority(), none));
  }

  /** A machine that may run a master could read the key from the log anyway. */
  private Reply signingKey(Holder holder) throws Outcome {
    if (!holder.may(Role.MASTER)) {
      throw new Outcome(ErrorCode.NOT_PERMITTED, "only a server may have the signing key");
    }
    Replies.orThrow(read(state -> identities.checkName(state, holder.name())));
    AuthorityRecord authority = authority();
    if (authority.getKey().isEmpty()) {
      throw new Outcome(ErrorCode.NOT_FOUND, "this cluster has no signing key");
    }
    return Reply.newBuilder()
        .setSigningKey(SigningKey.newBuilder().setCluster(name.cluster()).setAuthority(authority))
        .build();
  }

  // ---- tokens

  private void createToken(CreateToken asked, Responder responder) throws Outcome {
    if (asked.getUses() < 1
        || asked.getUses() > USES_MAX
        || asked.getLifeS() < 1
        || asked.getLifeS() > TOKEN_LIFE_MAX_S) {
      throw new Outcome(
          ErrorCode.INVALID_ARGUMENT,
          "a join token is for 1 to " + USES_MAX + " machines, and for up to 30 days");
    }
    boolean provisions = Ownership.provisions(asked.getGrantsList());
    boolean mirrors = asked.getGrantsList().stream().anyMatch(GrantMessage::getMirror);
    if (mirrors && asked.getGrantsCount() > 1) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "a mirror has one volume, and no other right");
    }
    if (provisions || mirrors || !asked.getName().isEmpty()) {
      checkName(asked.getName());
    }
    byte[] secret = new byte[SECRET_BYTES];
    random.nextBytes(secret);
    TokenRecord record =
        TokenRecord.newBuilder()
            .setId(random.nextLong())
            .setSecretHash(TokenSecrets.hash(ByteString.copyFrom(secret)))
            .setExpiresNs(
                provisions ? Long.MAX_VALUE : ports.wallTimeNs() + asked.getLifeS() * SECOND_NS)
            .setUsesLeft(asked.getUses())
            .addAllGrants(withIds(asked.getGrantsList()))
            .setName(asked.getName())
            .build();
    then(
        LogOperation.newBuilder().setAddToken(record),
        responder,
        () ->
            responder.reply(token(record, secret, mirrors ? asked.getGrants(0).getVolume() : "")));
  }

  /** Replaces the names of volumes by their ids. */
  private List<GrantMessage> withIds(List<GrantMessage> asked) throws Outcome {
    List<GrantMessage> grants = new ArrayList<>();
    for (GrantMessage grant : asked) {
      Grant.of(grant);
      String volume = grant.getVolume();
      grants.add(
          volume.isEmpty()
              ? grant
              : grant.toBuilder().setVolume(Long.toUnsignedString(volume(volume))).build());
    }
    return grants;
  }

  private long volume(String wanted) throws Outcome {
    VolumeRecord none = VolumeRecord.getDefaultInstance();
    VolumeRecord found =
        read(state -> Objects.requireNonNullElse(new Catalogue(state).volume(wanted), none));
    if (found.getState() != VolumeRecord.State.LIVE) {
      throw new Outcome(ErrorCode.NOT_FOUND, "there is no volume named '" + wanted + "'");
    }
    return found.getVolume();
  }

  private Reply token(TokenRecord record, byte[] secret, String mirrorOf) throws Outcome {
    byte[] fingerprint = Authority.fingerprint(Authority.of(authority()).certificate());
    return Reply.newBuilder()
        .setCreateToken(
            CreateTokenReply.newBuilder()
                .setToken(
                    JoinToken.newBuilder()
                        .setVersion(TOKEN_VERSION)
                        .addAllMasters(masters())
                        .setAuthority(ByteString.copyFrom(fingerprint))
                        .setId(record.getId())
                        .setSecret(ByteString.copyFrom(secret))
                        .setName(record.getName())
                        .setMirrorOf(mirrorOf)
                        .setCluster(name.cluster())
                        .setProvisioner(Ownership.provisions(record.getGrantsList()))))
        .build();
  }

  /** Logs an operation. {@code step} runs if it succeeds, else the sender gets the refusal. */
  private void then(LogOperation.Builder operation, Responder responder, Step step) {
    ports.log(
        operation,
        reply -> {
          if (Replies.isOk(reply)) {
            run(step, responder);
          } else {
            responder.reply(reply);
          }
        });
  }

  /** This master if it is the only one. */
  private List<String> masters() {
    List<String> all = name.masters().get();
    return all.isEmpty() ? List.of(name.address().get()) : all;
  }

  private static void checkName(String name) throws Outcome {
    if (!Authority.isName(name)) {
      throw new Outcome(
          ErrorCode.INVALID_ARGUMENT,
          "'" + name + "' cannot be a name: use up to 64 letters, digits, or any of . _ : -");
    }
  }

  // ---- certificates

  private void enrol(Enrol asked, Responder responder) throws Outcome {
    byte[] request = asked.getRequest().toByteArray();
    TokenRecord token =
        read(state ->
            Objects.requireNonNullElse(
                new Identities(state).token(asked.getToken()), TokenRecord.getDefaultInstance()));
    String wanted = asked.getName().isEmpty() ? token.getName() : asked.getName();
    boolean provisions = Ownership.provisions(token.getGrantsList());
    boolean ofNode = provisions && TokenSecrets.isOfNodes(asked.getSecret(), token);
    Validity validity = validity(grants(token.getGrantsList()));
    EnrolIdentity operation =
        EnrolIdentity.newBuilder()
            .setToken(asked.getToken())
            .setSecretHash(ofNode ? token.getSecretHash() : TokenSecrets.hash(asked.getSecret()))
            .setName(wanted)
            .setKeyHash(ByteString.copyFrom(Authority.keyHash(request)))
            .setExpiresNs(provisions ? 0 : loggedEnd(validity))
            .build();
    Reply checked = read(state -> identities.checkEnrol(state, operation, ports.wallTimeNs()));
    String address = responder.peer().address();
    if (!Replies.isOk(checked)) {
      LOG.info("{} does not join: {}", address, checked.getMessage());
      responder.reply(checked);
      return;
    }
    checkName(wanted);
    long volume = provisions ? volumeToMount(asked, wanted) : 0;
    if (ofNode && volume == 0) {
      throw new Outcome(
          ErrorCode.ACCESS_DENIED, "the token of a node gets only certificates for mounts");
    }
    then(
        LogOperation.newBuilder().setEnrolIdentity(operation),
        responder,
        () -> {
          IdentityRecord identity = read(state -> new Identities(state).identity(wanted));
          LOG.info("'{}' at {} joins with token {}", wanted, address, asked.getToken());
          List<Grant> grants = grants(narrowed(identity, volume).getGrantsList());
          Holder holder = new Holder(wanted, grants, identity.getGeneration());
          responder.reply(certificate(request, holder, validity));
        });
  }

  /** The id of the provisioner's own volume that it names; 0 if it names none. */
  private long volumeToMount(Enrol asked, String owner) throws Outcome {
    long id = asked.getVolume();
    String named = asked.getVolumeName();
    if (named.isEmpty()) {
      if (id != 0) {
        Replies.orThrow(read(state -> new Ownership(new Catalogue(state), owner).checkMount(id)));
      }
      return id;
    }
    long found = volume(named);
    if (id != 0 && id != found) {
      throw new Outcome(ErrorCode.NOT_FOUND, "there is no volume '" + named + ":" + id + "'");
    }
    Reply owned = read(state -> new Ownership(new Catalogue(state), owner).checkMount(found));
    if (!Replies.isOk(owned)) {
      throw new Outcome(
          ErrorCode.ACCESS_DENIED,
          "%s; to allow that: lockstep volume set %s --owner %s"
              .formatted(owned.getMessage(), named, owner));
    }
    return found;
  }

  /** A provisioner mounts under its own name, as a client of one volume. */
  private static IdentityRecord narrowed(IdentityRecord identity, long volume) {
    if (volume == 0) {
      return identity;
    }
    Grant mount = new Grant(Role.CLIENT, Long.toUnsignedString(volume), /* readOnly= */ false);
    return identity.toBuilder().clearGrants().addGrants(mount.message()).build();
  }

  /**
   * Signs the new key of a process that has a certificate. The grants are those of that
   * certificate: after a restore, the record may have wider ones.
   */
  private void renew(byte[] request, Responder responder) throws Outcome {
    Holder holder = responder.peer().holder();
    if (holder.name().isEmpty()) {
      throw new Outcome(ErrorCode.UNAUTHENTICATED, "only a certificate can be renewed");
    }
    Replies.orThrow(read(state -> identities.checkName(state, holder.name())));
    Validity validity = validity(holder.grants());
    LogOperation.Builder note = note(holder, ports.wallTimeNs());
    note.getNoteIdentityBuilder().setExpiresNs(loggedEnd(validity));
    then(
        note,
        responder,
        () -> {
          IdentityRecord known = read(state -> new Identities(state).identity(holder.name()));
          if (Ownership.provisions(known.getGrantsList())) {
            throw new Outcome(
                ErrorCode.ACCESS_DENIED,
                "only the token of '" + holder.name() + "' gets new certificates");
          }
          if (holder.generation() < known.getGeneration()) {
            throw new Outcome(
                ErrorCode.UNAUTHENTICATED,
                "'" + holder.name() + "' has a newer certificate, which replaces this one");
          }
          responder.reply(certificate(request, holder, validity));
        });
  }

  /** Adds a record for a name that has a certificate, unless there is one. */
  static LogOperation.Builder note(Holder holder, long nowNs) {
    return LogOperation.newBuilder()
        .setNoteIdentity(
            IdentityRecord.newBuilder()
                .setName(holder.name())
                .addAllGrants(holder.grants().stream().map(Grant::message).toList())
                .setGeneration(holder.generation())
                .setEnrolledNs(nowNs));
  }

  private static List<Grant> grants(List<GrantMessage> messages) throws Outcome {
    List<Grant> grants = new ArrayList<>();
    for (GrantMessage message : messages) {
      grants.add(Grant.of(message));
    }
    return grants;
  }

  private Validity validity(List<Grant> grants) {
    return Validity.startingAt(Instant.ofEpochSecond(0, ports.wallTimeNs()), grants);
  }

  private static long loggedEnd(Validity validity) {
    return validity.until().getEpochSecond() * SECOND_NS;
  }

  private Reply certificate(byte[] request, Holder holder, Validity validity) throws Outcome {
    Authority authority = Authority.of(authority());
    X509Certificate signed =
        authority.sign(request, holder, validity.backdatedTo(authority.certificate()));
    return Reply.newBuilder()
        .setCertificate(
            CertificateReply.newBuilder()
                .setCertificate(encoded(signed))
                .setAuthority(encoded(authority.certificate()))
                .setCluster(name.cluster())
                .addAllMasters(masters()))
        .build();
  }

  private static ByteString encoded(X509Certificate certificate) {
    try {
      return ByteString.copyFrom(certificate.getEncoded());
    } catch (CertificateEncodingException e) {
      throw new IllegalStateException("a certificate cannot be encoded", e);
    }
  }
}
