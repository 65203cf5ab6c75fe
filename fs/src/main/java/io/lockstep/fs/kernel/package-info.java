/**
 * Keeps the kernel's caches of names, attributes, sizes and pages right (P12, P14). {@link
 * io.lockstep.fs.kernel.KernelCaches} is the door, and {@link io.lockstep.fs.kernel.KernelWrites}
 * for changes of bytes. Nothing here knows /dev/fuse, or the layout of a request.
 *
 * <p>This package acts on requests of the kernel. What a recalled lease takes back from the kernel
 * is with that lease: pages in {@code replication.pages}, attributes in {@link
 * io.lockstep.fs.vfs.KernelCacheTimeouts}.
 *
 * <p>What each class relies on in the kernel, with the place in its source. It holds in Linux 5.15,
 * 6.1 and 6.12, unless noted.
 *
 * <ul>
 *   <li>{@code KernelCache}: A drop waits for locked pages, and writes dirty pages back. It takes
 *       no lock of the inode ({@code invalidate_inode_pages2_range}).
 *   <li>{@code MappedWrites}: A drop does not wait for a write-back that has begun, which sends a
 *       copy of the page ({@code fuse_launder_folio}). The kernel holds it back only at its limit
 *       of asynchronous requests ({@code flush_bg_queue}, {@code process_init_limits}).
 *   <li>{@code BypassedPages}: A write-back ends at the size that the kernel knows ({@code
 *       fuse_send_writepage}).
 *   <li>{@code BypassedPages}: In 5.15 and 6.1, direct I/O ignores the pages. 6.12 writes them back
 *       and drops them, but not at the end of an asynchronous write ({@code fuse_direct_io}).
 *   <li>{@code PagePlan}, {@code WritesUnderWay}, {@code OvertakenWrites}: A read locks its pages
 *       until the answer. A write locks only a page that it cannot complete ({@code
 *       fuse_readahead}, {@code fuse_fill_write_pages}).
 *   <li>{@code Write.Route}: Only direct reads and writes name a lock owner ({@code
 *       fuse_send_read}, {@code fuse_send_write}).
 *   <li>{@code PageRetention}, {@code PagedFiles}: An open empties the pages after its answer,
 *       unless it may keep them ({@code fuse_open}).
 *   <li>{@code SharedMappings}: It sends no request for a mapping or a store, and maps the pages
 *       that it has ({@code fuse_file_mmap}, {@code fuse_page_mkwrite}).
 *   <li>{@code KernelWrites}: RWF_APPEND sets the offset to the size that it knows, and is not
 *       passed on ({@code generic_write_checks}, {@code fuse_write_flags}).
 *   <li>{@code Timeouts}, {@code KernelSizes}: It ignores attributes that a notice or another
 *       answer has overtaken, and those that arrive while a write through the pages extends the
 *       file ({@code fuse_change_attributes}).
 *   <li>{@code KernelSizes}: It always takes the size in the answer to a change of attributes
 *       ({@code fuse_do_setattr}).
 *   <li>{@code KernelSizes}: A read behind the known end asks for the size. The first short answer
 *       lowers it, unless a notice has come since its request ({@code fuse_cache_read_iter}, {@code
 *       fuse_read_update_size}).
 *   <li>{@code SizeNotices}, {@code Timeouts}: A notice to store raises the size before it copies,
 *       and fails for an unknown inode ({@code fuse_notify_store}).
 *   <li>{@code Truncations}: No short answer lowers the size during a truncation, whose caller sets
 *       it and then waits for the locked pages ({@code fuse_read_update_size}, {@code
 *       fuse_do_setattr}).
 *   <li>{@code SizeNotices}: Only 6.12 clears the pages between the known end and a write or {@code
 *       fallocate} ({@code fuse_perform_write}, {@code fuse_file_fallocate}).
 *   <li>{@code FailedWrites}, {@code Sender}: After a failed asynchronous write behind the end, it
 *       truncates the file ({@code fuse_direct_IO}).
 *   <li>{@code KernelAcls}: It forgets an ACL at a notice, a new {@code stat} and a repeated
 *       lookup, but not at the lookup of a new name ({@code fuse_dentry_revalidate}, {@code
 *       fuse_lookup}).
 *   <li>{@code MovedDirectories}, {@code VanishedNodes}: After ESTALE, it looks a path up once more
 *       ({@code filename_lookup}).
 *   <li>{@code FlagOperations}: It reads the flags of chattr before it sets them, and asks for a
 *       capability only if they differ. It does not keep them ({@code vfs_fileattr_set}, {@code
 *       fuse_fileattr_set}).
 *   <li>{@code AppendOrder}: Requests have rising even numbers ({@code fuse_get_unique}).
 *   <li>{@code StalledDrops}: A read-ahead locks its pages before it waits for a place among the
 *       asynchronous requests ({@code fuse_get_req}).
 *   <li>{@code ReadGate}: It sends no write-back while it waits for the answer to a truncation, or
 *       for earlier write-backs ({@code fuse_set_nowrite}).
 *   <li>{@code HeldNodes}: It sends no request for a bind mount, or for the open of a fifo ({@code
 *       init_special_inode}).
 *   <li>{@code ProcessTree}: Some kernels close files in execve(2) under a lock that {@code stat}
 *       and the links in /proc need, but not {@code status}, {@code fdinfo} or {@code mountinfo}
 *       ({@code exec_update_lock}).
 *   <li>{@code LockOwnerKind}: A lock request does not tell whether its owner is a process ({@code
 *       fuse_lk_fill}). On a local filesystem, no other owner gets EDEADLK ({@code
 *       posix_locks_deadlock}).
 * </ul>
 *
 * <p>Threads: everything but {@code LockOwnerKind} and the ticks of {@code HeldNodes} runs on the
 * {@code fuse-N} thread of the request.
 */
package io.lockstep.fs.kernel;
