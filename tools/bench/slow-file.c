// slow-file FILE MIB MICROSECONDS [CONTROL]: mounts a file in memory over FILE. Each read and each fsync of it is answered that much later.
// One thread serves any number of them at once. The process ends when the file is unmounted and closed. See slow-disk.
// Through the file CONTROL, a test cuts the power and makes sectors unreadable. See Drive.java.
#define _GNU_SOURCE
#define FUSE_USE_VERSION 35
#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { WAITING_MAX = 1024, SECOND_NS = 1000000000, SECTOR_BYTES = 4096, DAMAGED_MAX = 1024 };
enum { SOUND, WRONG, UNREADABLE };

static char *bytes;
static int64_t size_bytes, delay_ns;

// The layout of CONTROL. A sector is damaged until it is written whole.
static volatile struct {
  int64_t off, try_ms, last_single_read, damaged_count;
  struct { int64_t offset, state, reads; } damaged[DAMAGED_MAX];
} no_faults, *control = &no_faults;

// A ring. All answers have the same delay, so the oldest is due first.
static struct answer {
  fuse_req_t request;
  int64_t due_ns;
  off_t offset;
  size_t length;
} waiting[WAITING_MAX];
static uint64_t oldest, next;

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void answer_later(fuse_req_t request, off_t offset, size_t length) {
  waiting[next++ % WAITING_MAX] = (struct answer){request, now_ns() + delay_ns, offset, length};
}

// Returns how long the caller may sleep, in nanoseconds.
static int64_t send_due_answers(void) {
  for (; oldest < next; oldest++) {
    struct answer *answer = &waiting[oldest % WAITING_MAX];
    int64_t left_ns = answer->due_ns - now_ns();
    if (left_ns > 0) return left_ns;
    fuse_reply_buf(answer->request, bytes + answer->offset, answer->length);
  }
  return SECOND_NS;
}

// Counts the reads of damaged sectors. Like a hard disk, the file serves nothing else while it tries an unreadable one.
static int try_read(off_t offset, off_t end) {
  if (end - offset == SECTOR_BYTES) control->last_single_read = offset;
  for (int i = 0; i < control->damaged_count; i++) {
    int64_t sector = control->damaged[i].offset, state = control->damaged[i].state;
    if (state == SOUND || end <= sector || sector + SECTOR_BYTES <= offset) continue;
    control->damaged[i].reads++;
    if (state == UNREADABLE) {
      usleep(control->try_ms * 1000);
      return 0;
    }
  }
  return 1;
}

static void mend_sectors(off_t offset, off_t end) {
  for (int i = 0; i < control->damaged_count; i++) {
    int64_t sector = control->damaged[i].offset;
    if (offset <= sector && sector + SECTOR_BYTES <= end) control->damaged[i].state = SOUND;
  }
}

static void on_init(void *unused, struct fuse_conn_info *connection) {
  connection->max_background = connection->congestion_threshold = WAITING_MAX;
}

static void on_getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  struct stat attributes = {.st_ino = inode, .st_mode = S_IFREG | 0600, .st_nlink = 1, .st_size = size_bytes};
  fuse_reply_attr(request, &attributes, 3600);
}

static void on_open(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file) {
  file->direct_io = 1;
  fuse_reply_open(request, file);
}

static void on_read(fuse_req_t request, fuse_ino_t inode, size_t length, off_t offset, struct fuse_file_info *file) {
  if (offset + length > size_bytes) fuse_reply_err(request, EINVAL);
  else if (control->off || !try_read(offset, offset + length)) fuse_reply_err(request, EIO);
  else answer_later(request, offset, length);
}

static void on_write(fuse_req_t request, fuse_ino_t inode, const char *from, size_t length, off_t offset,
                     struct fuse_file_info *file) {
  if (control->off || offset + length > size_bytes) {
    fuse_reply_err(request, control->off ? EIO : ENOSPC);
    return;
  }
  mend_sectors(offset, offset + length);
  memcpy(bytes + offset, from, length);
  fuse_reply_write(request, length);
}

static void on_fsync(fuse_req_t request, fuse_ino_t inode, int only_data, struct fuse_file_info *file) {
  if (control->off) fuse_reply_err(request, EIO);
  else answer_later(request, 0, 0);
}

static void serve(struct fuse_session *session) {
  struct fuse_buf buffer = {0};
  struct pollfd kernel = {.fd = fuse_session_fd(session)};
  fcntl(kernel.fd, F_SETFL, O_NONBLOCK);
  while (!fuse_session_exited(session)) {
    int64_t sleep_ns = send_due_answers();
    kernel.events = next - oldest < WAITING_MAX ? POLLIN : 0;
    if (ppoll(&kernel, 1, &(struct timespec){sleep_ns / SECOND_NS, sleep_ns % SECOND_NS}, NULL) <= 0) continue;
    int received = fuse_session_receive_buf(session, &buffer);
    if (received > 0) fuse_session_process_buf(session, &buffer);
    else if (received != -EAGAIN && received != -EINTR) return;
  }
}

int main(int count, char **words) {
  if (count != 4 && count != 5) {
    fputs("usage: slow-file FILE MIB MICROSECONDS [CONTROL]\n", stderr);
    return 2;
  }
  size_bytes = atoll(words[2]) << 20;
  delay_ns = atoll(words[3]) * 1000;
  bytes = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (bytes == MAP_FAILED) {
    perror("slow-file: no memory for the file");
    return 1;
  }
  if (count == 5) control = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, open(words[4], O_RDWR), 0);
  if (control == MAP_FAILED) {
    perror("slow-file: cannot map the control file");
    return 1;
  }
  madvise(bytes, size_bytes, MADV_HUGEPAGE);
  struct fuse_lowlevel_ops operations = {
      .init = on_init, .getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write, .fsync = on_fsync};
  struct fuse_args options = FUSE_ARGS_INIT(1, words);
  struct fuse_session *session = fuse_session_new(&options, &operations, sizeof operations, NULL);
  if (!session || fuse_session_mount(session, words[1]) || fuse_daemonize(0)) return 1;
  prctl(PR_SET_TIMERSLACK, 1, 0, 0, 0);
  // When memory is short, this process must not wait for the writes that it serves.
  prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
  serve(session);
  return 0;
}
