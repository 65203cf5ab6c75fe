package io.lockstep.simulation.watched;

import io.lockstep.fs.names.NameCache;
import io.lockstep.fs.vfs.CachedAnswers;
import io.lockstep.simulation.cluster.ModelPages;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.watched.Node.Place;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ReadDirectoryReply;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Judges all that a mount or its kernel would answer without a message. It changes nothing in them.
 * Confined to the simulation.
 */
final class CacheWatch {
  private final MountNode mount;
  private final String cacheName;
  private final String kernelName;
  private final ByteBuffer page = ByteBuffer.allocate(ModelPages.PAGE_BYTES);

  CacheWatch(MountNode mount) {
    this.mount = mount;
    this.cacheName = "the cache of " + mount.host().name();
    this.kernelName = "the kernel of " + mount.host().name();
  }

  SimHost host() {
    return mount.host();
  }

  void look(List<Node> nodes, long instant) {
    if (mount.isTakingOver()) {
      Witness witness = new Witness(kernelName, instant);
      nodes.stream().filter(node -> !node.isRemoved()).forEach(node -> lookAtLoan(witness, node));
    }
    if (!mount.isMounted()) {
      return;
    }
    Witness cache = new Witness(cacheName, instant);
    Witness kernel = new Witness(kernelName, instant);
    for (Node node : nodes) {
      // No program can reach a file that has neither a name nor a descriptor.
      if (!node.isRemoved() || mount.pages().isOpen(node.inode)) {
        lookAtNames(cache, node);
        lookAtBytes(cache, node);
        lookAtKernel(kernel, node);
      }
    }
  }

  private void lookAtNames(Witness witness, Node node) {
    CachedAnswers cached = mount.vfs().cached();
    Attributes shown = cached.attributes(node.inode);
    if (shown != null) {
      witness.attributes(node, shown);
    }
    for (Place place : node.places) {
      NameCache.Found found = cached.lookup(node.inode, place.name());
      if (found != null) {
        witness.lookup(place, found.attributes());
      }
    }
    ReadDirectoryReply listing = node.isDirectory ? cached.listing(node.inode) : null;
    if (listing != null) {
      witness.listing(node, listing.getEntriesList());
    }
  }

  private void lookAtBytes(Witness witness, Node node) {
    for (int offset = 0; offset <= node.content.newest().size(); offset += page.capacity()) {
      int count = mount.peek(node.inode, offset, page.clear());
      if (count >= 0) {
        witness.bytes(node, offset, page.array(), count);
      }
    }
  }

  private void lookAtLoan(Witness witness, Node node) {
    Attributes kept = mount.keptAttributes(node.inode);
    if (kept != null) {
      witness.attributes(node, kept);
    }
  }

  private void lookAtKernel(Witness witness, Node node) {
    lookAtLoan(witness, node);
    // The manual allows old pages while a mount is stopped.
    if (!mount.host().isCatchingUp()) {
      mount
          .pages()
          .readable(node.inode)
          .forEach((offset, bytes) -> witness.bytes(node, offset, bytes, bytes.length));
    }
  }
}
