// A command of WASI preview 1, on wasi-libc. Its first argument says what it does.

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

extern char **environ;
static char block[1 << 16];

static FILE *open_or_exit(const char *path, const char *mode) {
  FILE *file = fopen(path, mode);
  if (!file) {
    perror(path);
    exit(2);
  }
  return file;
}

static void upper(FILE *from, FILE *to) {
  for (int c; (c = getc(from)) != EOF;) putc(toupper(c), to);
  fflush(to);
}

static void flood(FILE *to) {
  for (;;) fwrite(block, 1, sizeof block, to);
}

// Leaves a good file first, which a failure must not bring into the realm.
static void misbehave(const char *how, const char *path) {
  fclose(open_or_exit("/out/half", "w"));
  if (!strcmp(how, "loop")) {
    for (volatile int spins = 0;;) spins++;
  } else if (!strcmp(how, "sleep")) {
    fputs("sleeping\n", stderr);
    sleep(3600);
  } else if (!strcmp(how, "grow")) {
    while (malloc(sizeof block)) {}
    abort();
  } else if (!strcmp(how, "starve")) {
    exit(malloc(1u << 30) ? 0 : 20);
  } else if (!strcmp(how, "stderr")) {
    flood(stderr);
  } else if (!strcmp(how, "stdout")) {
    flood(stdout);
  } else if (!strcmp(how, "write")) {
    flood(open_or_exit(path, "w"));
  } else if (!strcmp(how, "files")) {
    for (int n = 0;; n++) {
      snprintf(block, sizeof block, "%s/%d", path, n);
      fclose(open_or_exit(block, "w"));
    }
  } else if (!strcmp(how, "handles")) {
    for (;;) open_or_exit("/out/half", "r");
  } else if (!strcmp(how, "link")) {
    exit(symlink(path, "/out/link") ? 2 : 0);
  }
}

int main(int argc, char **argv) {
  if (argc == 1) {
    upper(stdin, stdout);
  } else if (!strcmp(argv[1], "copy")) {
    upper(open_or_exit(argv[2], "r"), open_or_exit(argv[3], "w"));
    fputs("copying\n", stderr);
    puts("copied");
  } else if (!strcmp(argv[1], "join")) {
    for (int n = 2; n < argc; n++) upper(open_or_exit(argv[n], "r"), stdout);
    upper(stdin, stdout);
  } else if (!strcmp(argv[1], "env")) {
    for (char **variable = environ; *variable; variable++) printf("<%s>", *variable);
  } else if (!strcmp(argv[1], "exit")) {
    fputs("checking\n", stderr);
    upper(stdin, stdout);
    return atoi(argv[2]);
  } else if (!strcmp(argv[1], "move")) {
    upper(stdin, open_or_exit(argv[2], "w"));
    return rename(argv[2], argv[3]) ? 2 : 0;
  } else if (!strcmp(argv[1], "relink")) {
    // Reaches /out through the root folder, and replaces it with a link.
    if (rmdir("/tmp/../out") || symlink("tmp", "/tmp/../out")) return 2;
    upper(stdin, stdout);
  } else {
    misbehave(argv[1], argv[argc - 1]);
  }
  return 0;
}
