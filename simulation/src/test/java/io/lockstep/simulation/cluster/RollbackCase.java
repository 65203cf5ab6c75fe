package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AcceptOldCopies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.ChooseHistory;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.RebuildReplicas;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.ScrubReplicas;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A simulated cluster with a replica on each daemon, and one mount that writes texts. */
final class RollbackCase implements AutoCloseable {
  final Cluster cluster;
  private final Applications applications;

  RollbackCase(int replicas) {
    this(replicas, Variants.production());
  }

  RollbackCase(int replicas, Variants variants) {
    cluster = new Cluster(1, replicas, 1, variants);
    applications = new Applications(cluster);
    cluster.start();
  }

  StorageNode storage(int number) {
    return cluster.storages().get(number - 1);
  }

  SimDisk.Image copy(int number) {
    return storage(number).disk().image(true);
  }

  /** Returns what the disk had. */
  SimDisk.Image startFrom(int number, SimDisk.Image copy) {
    SimDisk.Image latest = storage(number).rollBack(copy);
    storage(number).start();
    return latest;
  }

  void startUnnoticedFrom(int number, SimDisk.Image copy) {
    rollBackUnstamped(storage(number), copy);
    storage(number).start();
  }

  /** The disk keeps its stamp and incarnation, as if no new stamp had come since the copy. */
  static void rollBackUnstamped(StorageNode node, SimDisk.Image copy) {
    SimDisk disk = node.disk();
    Map<Path, byte[]> kept =
        Stream.of("stamp", "incarnation")
            .map(disk.root()::resolve)
            .collect(Collectors.toMap(file -> file, file -> disk.peek(file, 4096)));
    node.rollBack(copy);
    try {
      for (Map.Entry<Path, byte[]> file : kept.entrySet()) {
        DurableFiles.replace(file.getKey(), file.getValue());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(seconds));
  }

  void awaitWhole() {
    cluster.await(
        "all members to be in step",
        60,
        () ->
            cluster.masters().isLeading()
                && cluster.inStep(cluster.masters().config()).size() == cluster.storages().size());
  }

  void write(String name, String text) {
    run(() -> {
      long handle = open(name);
      Applications.write(mount(), handle, text);
      files().fsync(handle, false);
      files().release(handle);
    });
  }

  void create(String name) {
    run(() -> files().release(open(name)));
  }

  String read(String name) {
    return read(inode(name));
  }

  String read(long inode) {
    String[] text = new String[1];
    run(() -> {
      long handle = files().open(Caller.getDefaultInstance(), inode, OpenMode.READ);
      text[0] = Applications.read(mount(), handle);
      files().release(handle);
    });
    return text[0];
  }

  long inode(String name) {
    long[] found = new long[1];
    run(() ->
        found[0] =
            mount()
                .vfs()
                .lookup(mount().vfs().options().root(), ByteString.copyFromUtf8(name))
                .getInode());
    return found[0];
  }

  void remove(String name) {
    run(() ->
        mount()
            .vfs()
            .unlink(
                Caller.getDefaultInstance(),
                mount().vfs().options().root(),
                ByteString.copyFromUtf8(name)));
  }

  void unmount() {
    mount().fibers().start(mount().host(), "unmount", mount()::unmount);
    cluster.await("the mount to end", 60, () -> !mount().host().isUp());
  }

  void mountAgain() {
    mount().start();
    cluster.await("the mount", 20, mount()::isMounted);
  }

  /** The contents of all objects in that part of a daemon's directory. */
  List<String> objects(int number, String part) {
    SimDisk disk = storage(number).disk();
    try (Stream<Path> all = java.nio.file.Files.walk(disk.root().resolve(part))) {
      return all.filter(file -> file.toString().endsWith(".0"))
          .map(file -> new String(disk.peek(file, 100), UTF_8))
          .sorted()
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The bytes that the extents of a daemon's quarantined replica list for this file. */
  String rescued(int number, long inode) {
    SimDisk disk = storage(number).disk();
    try (Stream<Path> all = java.nio.file.Files.walk(disk.root().resolve("quarantine"))) {
      Path list = all.filter(file -> file.toString().endsWith("extents")).findAny().orElseThrow();
      return new String(disk.peek(list, 4096), UTF_8)
          .lines()
          .map(line -> line.split(" "))
          .filter(words -> words[0].equals("%016x.0".formatted(inode)))
          .map(words ->
              new String(
                  disk.peek(list.resolveSibling(words[3]), 1 << 16),
                  Integer.parseInt(words[1]),
                  Integer.parseInt(words[2]),
                  UTF_8))
          .collect(Collectors.joining());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  Reply accept() {
    return ask(
        Request.newBuilder()
            .setAcceptOldCopies(AcceptOldCopies.newBuilder().setVolume(Cluster.VOLUME)));
  }

  void giveUp(StorageNode node) {
    RetireDaemon.Builder order = RetireDaemon.newBuilder().setDaemon(Convert.message(node.id()));
    order.getRetirementBuilder().setGone(true);
    assertThat(Replies.code(ask(Request.newBuilder().setRetireDaemon(order))))
        .isEqualTo(ErrorCode.OK);
  }

  String events() {
    return ask(Request.newBuilder().setListEvents(ListEvents.getDefaultInstance())).toString();
  }

  ErrorCode choose(int number) {
    return Replies.code(
        ask(
            Request.newBuilder()
                .setChooseHistory(
                    ChooseHistory.newBuilder()
                        .setVolume(Cluster.VOLUME)
                        .setDaemon(Convert.message(storage(number).id())))));
  }

  Reply rebuild(int number) {
    return ask(
        Request.newBuilder()
            .setRebuildReplicas(
                RebuildReplicas.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setDaemon(Convert.message(storage(number).id()))));
  }

  Reply ask(Request.Builder request) {
    return ask(cluster.masters().leaderAddress(), request);
  }

  Reply ask(String address, Request.Builder request) {
    Reply[] answer = new Reply[1];
    cluster.ask(address, request.build(), reply -> answer[0] = reply);
    cluster.await("an answer", 5, () -> answer[0] != null);
    return answer[0];
  }

  /** Makes the daemon ask the leader for its configurations. */
  void scrub(int number) {
    cluster.ask(
        storage(number).address(),
        Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(true)).build(),
        reply -> {});
  }

  private MountNode mount() {
    return cluster.mounts().get(0);
  }

  private Files files() {
    return mount().vfs().files();
  }

  private long open(String name) throws Outcome {
    return files()
        .create(
            Caller.getDefaultInstance(),
            mount().vfs().options().root(),
            ByteString.copyFromUtf8(name),
            0644,
            OpenMode.READ_WRITE)
        .handle();
  }

  private void run(Applications.Task task) {
    int before = applications.codes().size();
    applications.on(mount(), task);
    applications.await(before + 1);
    assertThat(applications.codes().get(before)).isEqualTo(ErrorCode.OK);
  }

  @Override
  public void close() {
    cluster.close();
  }
}
