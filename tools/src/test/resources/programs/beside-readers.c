// One thread changes a file while others open and read it. Exits 1 at the first wrong read.
//
// usage: beside-readers FILE overwrite|truncate ROUNDS
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PAGE = 4096, READERS = 3 };

static const char *path;
static int truncates;
static atomic_int done, reads;

// Each open makes the kernel drop the pages. The file never has a zero.
static void *keep_reading(void *unused) {
  _Alignas(PAGE) char bytes[PAGE];
  while (!done) {
    int fd = open(path, O_RDONLY | (truncates ? O_DIRECT : 0));
    ssize_t count = pread(fd, bytes, PAGE, 0);
    if (count < 0) err(1, "read");
    if (memchr(bytes, 0, (size_t)count)) errx(1, "a read has returned zeros");
    close(fd);
    reads++;
  }
  return unused;
}

static void write_and_check(int fd, int round) {
  char written[PAGE], found[PAGE];
  ssize_t length = round % 2 ? 100 : PAGE;
  memset(written, 'a' + round % 26, PAGE);
  if (pwrite(fd, written, (size_t)length, 0) != length) err(1, "write");
  if (pread(fd, found, (size_t)length, 0) != length) err(1, "read back");
  if (memcmp(written, found, (size_t)length)) errx(1, "round %d: wrote %c, read %c", round, written[0], found[0]);
}

int main(int argc, char **argv) {
  if (argc != 4) errx(2, "usage: beside-readers FILE overwrite|truncate ROUNDS");
  path = argv[1];
  truncates = !strcmp(argv[2], "truncate");
  int fd = open(path, O_RDWR | O_CREAT | O_TRUNC, 0644);
  if (fd < 0) err(1, "%s", path);
  write_and_check(fd, 0);
  pthread_t readers[READERS];
  for (int i = 0; i < READERS; i++) pthread_create(&readers[i], NULL, keep_reading, NULL);
  for (int round = 1; round <= atoi(argv[3]); round++) {
    if (truncates && ftruncate(fd, 0)) err(1, "truncate");
    write_and_check(fd, round);
  }
  done = 1;
  for (int i = 0; i < READERS; i++) pthread_join(readers[i], NULL);
  if (reads <= READERS) errx(1, "INCONCLUSIVE: only %d reads", reads);
  printf("%d reads\n", reads);
  return 0;
}
