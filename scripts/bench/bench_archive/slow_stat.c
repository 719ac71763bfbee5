// Preloaded into a node. Asking for the attributes of an object of the archive by its name takes 2 ms, as on NFS.
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static const char ARCHIVE[] = "/tandem/archive";

static int is_in_archive(int folder, const char *name) {
    char link[64];
    char path[PATH_MAX] = {0};
    if (name == NULL || name[0] == '\0') return 0;
    if (strstr(name, ARCHIVE) != NULL) return 1;
    snprintf(link, sizeof link, "/proc/self/fd/%d", folder);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, ARCHIVE) != NULL;
}

// Rust's standard library reads all attributes through this call.
int statx(int folder, const char *name, int flags, unsigned mask, void *attributes) {
    if (is_in_archive(folder, name)) usleep(2000);
    return (int)syscall(SYS_statx, folder, name, flags, mask, attributes);
}
