package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import com.kenai.jffi.MemoryIO;
import com.kenai.jffi.PageManager;
import io.lockstep.core.Check;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.Write;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Rights;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Holds the memory of one request and its reply: the kernel's message as it was received, and room
 * for the structures that libfuse's reply functions take.
 *
 * <pre>
 *   struct fuse_in_header: length 4 | opcode 4 | unique 8 | node 8 | uid 4 | gid 4 | pid 4 | pad 4
 * </pre>
 *
 * <p>Names and data to be written are read in place.
 *
 * <p>Confined to one FUSE thread.
 */
final class FuseRequest implements AutoCloseable {
  private static final MemoryIO MEMORY = MemoryIO.getInstance();
  private static final long PAGE_BYTES = PageManager.getInstance().pageSize();
  private static final int OPCODE = 4;
  private static final int UNIQUE = 8;
  private static final int NODE = 16;
  private static final int UID = 24;
  private static final int GID = 28;
  private static final int PID = 32;
  private static final int HEADER_BYTES = 40;
  private static final int OPCODE_MKDIR = 9;
  private static final int OPCODE_WRITE = 16;
  private static final int OPCODE_CREATE = 35;
  private static final int OPCODE_TMPFILE = 51;

  // Offsets of fields that libfuse 2 does not hand on, by kind of request.
  private static final int INIT_MINOR = 44;
  private static final int INIT_FLAGS = 52;
  private static final int INIT_FLAGS2 = 56;
  private static final int MKDIR_UMASK = 44;
  private static final int CREATE_UMASK = 48;
  private static final int SETATTR_VALID = 40;
  private static final int SETATTR_KILLS = 1 << 11;
  private static final int OPEN_FLAGS = 44;
  private static final int OPEN_KILLS = 1;
  private static final int READ_FLAGS = 60;
  private static final int WRITE_FLAGS = 60;
  private static final int WRITE_MAPPED = 1;
  private static final int WRITE_KILLS = 1 << 2;
  private static final int WRITE_OPEN_FLAGS = 72;

  // struct fuse_entry_param
  private static final int ENTRY_NODE = 0;
  private static final int ENTRY_STAT = 16;
  private static final int ENTRY_KEEP_ATTRIBUTES = ENTRY_STAT + StatLayout.STAT_BYTES;
  private static final int ENTRY_KEEP_NAME = ENTRY_KEEP_ATTRIBUTES + 8;
  private static final int ENTRY_BYTES = ENTRY_KEEP_NAME + 8;

  // struct fuse_out_header, and two struct iovec: that header, and data
  private static final int REPLY = 256;
  private static final int REPLY_BYTES = 16;
  private static final int PARTS = REPLY + REPLY_BYTES;
  static final int REPLY_PARTS = 2;
  private static final int NOTICE = 384;
  private static final int STRUCT_BYTES = 512;

  // struct fuse_file_info
  private static final int FILE_FLAGS = 0;
  private static final int FILE_BITS = 20;
  private static final int FILE_HANDLE = 24;
  private static final int FILE_LOCK_OWNER = 32;
  private static final byte BIT_DIRECT_IO = 1;

  /** The most data in one request: the payload of one frame. */
  static final int DATA_BYTES_MAX = 1 << 20;

  /** Room for a request: its headers fit into one page. */
  static final int BYTES_MAX = DATA_BYTES_MAX + 4096;

  /** Most replies fit into this. The buffer grows when it has to. */
  private static final int DATA_BYTES = 128 << 10;

  private final long structs = MEMORY.allocateMemory(STRUCT_BYTES, true);
  private final ByteBuffer notice =
      MEMORY
          .newDirectByteBuffer(structs + NOTICE, STRUCT_BYTES - NOTICE)
          .order(ByteOrder.nativeOrder());
  private final long request;
  private final int requestBytes;
  private final ByteBuffer requestBuffer;
  private long data;
  private ByteBuffer dataBuffer;
  private Caller caller = Caller.getDefaultInstance();

  /**
   * @param request the address of the kernel's message; the caller owns that memory
   */
  FuseRequest(long request, int requestBytes) {
    Check.that(ENTRY_BYTES <= REPLY, "an entry takes %d bytes", ENTRY_BYTES);
    this.requestBytes = requestBytes;
    this.request = request;
    this.requestBuffer = MEMORY.newDirectByteBuffer(request, requestBytes);
    growData(DATA_BYTES);
  }

  private void growData(int sizeBytes) {
    this.data = MEMORY.allocateMemory(sizeBytes, false);
    this.dataBuffer = MEMORY.newDirectByteBuffer(data, sizeBytes).order(ByteOrder.nativeOrder());
  }

  long address() {
    return request;
  }

  int sizeBytes() {
    return requestBytes;
  }

  /** Bytes of the message that was received. */
  int length() {
    return MEMORY.getInt(request);
  }

  int opcode() {
    return MEMORY.getInt(request + OPCODE);
  }

  /** The kernel's number of this request. */
  long number() {
    return MEMORY.getLong(request + UNIQUE);
  }

  long node() {
    return MEMORY.getLong(request + NODE);
  }

  /** The address behind the header. */
  long bodyAddress() {
    return request + HEADER_BYTES;
  }

  /** A number that follows the header at this distance. */
  int intAt(int offset) {
    return MEMORY.getInt(request + HEADER_BYTES + offset);
  }

  long longAt(int offset) {
    return MEMORY.getLong(request + HEADER_BYTES + offset);
  }

  /** FUSE_INIT: the version 7.x that the kernel speaks. */
  int offeredMinor() {
    return MEMORY.getInt(request + INIT_MINOR);
  }

  /** FUSE_INIT: what the kernel can do. */
  int offeredFlags() {
    return MEMORY.getInt(request + INIT_FLAGS);
  }

  int offeredFlags2() {
    return MEMORY.getInt(request + INIT_FLAGS2);
  }

  /** FUSE_CREATE, FUSE_MKNOD and FUSE_MKDIR. */
  int umask() {
    return MEMORY.getInt(request + (opcode() == OPCODE_MKDIR ? MKDIR_UMASK : CREATE_UMASK));
  }

  /** libfuse 2 does not know FUSE_TMPFILE, which is a FUSE_CREATE of the name "/". */
  void maybeTurnIntoCreate() {
    if (opcode() == OPCODE_TMPFILE) {
      MEMORY.putInt(request + OPCODE, OPCODE_CREATE);
    }
  }

  /** FUSE_SETATTR: whether the file has to lose setuid and setgid. */
  boolean setattrKillsPrivileges() {
    return (MEMORY.getInt(request + SETATTR_VALID) & SETATTR_KILLS) != 0;
  }

  /** FUSE_OPEN that truncates: whether the file has to lose setuid and setgid. */
  boolean openKillsPrivileges() {
    // Before Linux 5.11, there is no such flag.
    return (MEMORY.getInt(request + OPEN_FLAGS) & OPEN_KILLS) != 0
        || (!isRoot()
            && !caller().equals(Rights.NOBODY)
            && !rights().hasEverywhere(CallerRights.CAP_FSETID));
  }

  /** FUSE_WRITE: whether the file has to lose setuid and setgid. */
  boolean writeKillsPrivileges() {
    return (MEMORY.getInt(request + WRITE_FLAGS) & WRITE_KILLS) != 0;
  }

  /** FUSE_WRITE: what the kernel asks for. */
  Write write(long handle, Range bytes) {
    return new Write(pid(), node(), handle, bytes, writeRoute(), isAppend());
  }

  private Route writeRoute() {
    int flags = MEMORY.getInt(request + WRITE_FLAGS);
    if ((flags & WRITE_MAPPED) != 0) {
      return Route.MAPPING;
    }
    return LinuxFlags.usesPages(flags) ? Route.PAGES : Route.DIRECT;
  }

  /** FUSE_READ: whether it fills several pages of the kernel. */
  boolean readsAhead(long sizeBytes) {
    return sizeBytes > PAGE_BYTES && readsPages();
  }

  /** FUSE_READ: whether it fills pages of the kernel. */
  boolean readsPages() {
    return LinuxFlags.usesPages(MEMORY.getInt(request + READ_FLAGS));
  }

  boolean isMappedWrite() {
    return opcode() == OPCODE_WRITE && writeRoute() == Route.MAPPING;
  }

  boolean isAppend() {
    return opcode() == OPCODE_WRITE
        && LinuxFlags.isAppend(MEMORY.getInt(request + WRITE_OPEN_FLAGS));
  }

  private boolean isRoot() {
    return MEMORY.getInt(request + UID) == 0;
  }

  /**
   * The calling user, without supplementary groups. If the kernel can map owners, it names the user
   * only in requests that make an inode, and else {@link Rights#NOBODY}.
   */
  Caller caller() {
    int uid = MEMORY.getInt(request + UID);
    int gid = MEMORY.getInt(request + GID);
    if (caller.getUid() != uid || caller.getGid() != gid || caller.getGroupsCount() != 0) {
      caller = Caller.newBuilder().setUid(uid).setGid(gid).build();
    }
    return caller;
  }

  /** The calling user with supplementary groups. Reads them from /proc unless the user is root. */
  Caller callerWithGroups() {
    return isRoot()
        ? caller()
        : caller().toBuilder().addAllGroups(rights().caller().getGroupsList()).build();
  }

  /** FUSE_CREATE: whether the user's ids do not tell if this existing file may be opened. */
  boolean needsKernelToOpen(Attributes file) {
    CallerRights rights = rights();
    boolean mapped = rights.caller().getUid() != caller().getUid();
    return file.getUid() != caller().getUid()
        && (mapped || rights.mayOverrideMode(Rights.ownerOf(file)) != isRoot());
  }

  /** See {@link CallerRights#lostBits}. Reads /proc only if the file has such bits. */
  int lostBits(Attributes file) {
    return Inodes.hasSetId(file.getMode()) && file.getType() != FileType.DIRECTORY
        ? rights().lostBits(file)
        : 0;
  }

  /** The same for a write of which the kernel does not say whether the writer has CAP_FSETID. */
  int lostBitsUnlessCapable(Attributes file) {
    int lost = lostBits(file);
    return lost == 0 || rights().hasEverywhere(CallerRights.CAP_FSETID) ? 0 : lost;
  }

  CallerRights rights() {
    return CallerRights.of(pid(), caller());
  }

  /** The bytes up to the next zero. */
  ByteString name(long address) {
    int length = 0;
    int max = (int) (request + requestBytes - address);
    while (length < max && MEMORY.getByte(address + length) != 0) {
      length++;
    }
    return bytes(address, length);
  }

  ByteString bytes(long address, int sizeBytes) {
    return ByteString.copyFrom(view(address, sizeBytes));
  }

  /** The bytes in place, without a copy. Valid until the reply. */
  ByteBuffer view(long address, int sizeBytes) {
    long at = address - request;
    Check.that(
        at >= 0 && sizeBytes >= 0 && at + sizeBytes <= requestBytes,
        "%d bytes at %d are not in the request",
        sizeBytes,
        at);
    return requestBuffer.slice((int) at, sizeBytes);
  }

  /** An empty buffer of this size, whose address is {@link #dataAddress}. */
  ByteBuffer data(int sizeBytes) {
    if (sizeBytes > dataBuffer.capacity()) {
      MEMORY.freeMemory(data);
      growData(Math.max(sizeBytes, DATA_BYTES_MAX));
    }
    return dataBuffer.clear().limit(sizeBytes);
  }

  /**
   * Room for a short notice at {@link #noticeAddress}, which leaves a reply in the making alone.
   */
  ByteBuffer notice() {
    return notice.clear();
  }

  long noticeAddress() {
    return structs + NOTICE;
  }

  long dataAddress() {
    return data;
  }

  /**
   * A reply to this request as {@link #REPLY_PARTS} {@code struct iovec}.
   *
   * @param dataBytes so much of {@link #data} follows the header
   */
  long replyParts(int errno, int dataBytes) {
    long header = structs + REPLY;
    MEMORY.putInt(header, REPLY_BYTES + dataBytes);
    MEMORY.putInt(header + 4, -errno);
    MEMORY.putLong(header + 8, number());
    long parts = structs + PARTS;
    MEMORY.putLong(parts, header);
    MEMORY.putLong(parts + 8, REPLY_BYTES);
    MEMORY.putLong(parts + 16, data);
    MEMORY.putLong(parts + 24, dataBytes);
    return parts;
  }

  /**
   * A {@code struct fuse_entry_param}. Its generation is always 0, because the master never uses an
   * inode number again.
   */
  long entry(Answer answer) {
    MEMORY.putLong(structs + ENTRY_NODE, answer.node());
    MEMORY.putDouble(structs + ENTRY_KEEP_ATTRIBUTES, answer.attributeSeconds());
    MEMORY.putDouble(structs + ENTRY_KEEP_NAME, answer.nameSeconds());
    StatLayout.putStat(structs + ENTRY_STAT, answer.attributes());
    return structs;
  }

  long stat(Attributes attributes) {
    StatLayout.putStat(structs + ENTRY_STAT, attributes);
    return structs + ENTRY_STAT;
  }

  /** The process that asks. */
  int pid() {
    return MEMORY.getInt(request + PID);
  }

  /**
   * The kernel's number of the lock owner. Set in requests for locks and when a descriptor is
   * closed.
   */
  static long lockOwner(long fileInfo) {
    return MEMORY.getLong(fileInfo + FILE_LOCK_OWNER);
  }

  static int flags(long fileInfo) {
    return MEMORY.getInt(fileInfo + FILE_FLAGS);
  }

  static long handle(long fileInfo) {
    return MEMORY.getLong(fileInfo + FILE_HANDLE);
  }

  /**
   * Fills in the reply to a create. jnr-fuse's own structure has the bits of a file at the wrong
   * offset, 16.
   */
  static void opened(long fileInfo, long handle, boolean direct) {
    MEMORY.putLong(fileInfo + FILE_HANDLE, handle);
    MEMORY.putByte(fileInfo + FILE_BITS, direct ? BIT_DIRECT_IO : 0);
  }

  @Override
  public void close() {
    MEMORY.freeMemory(structs);
    MEMORY.freeMemory(data);
  }
}
