// Preloaded into a node. Its syncs stall, take a second or fail while the folder $SYNC_FAULTS has a file "stalled", "slow" or "failing".
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int has_fault(const char *name) {
    const char *folder = getenv("SYNC_FAULTS");
    char path[PATH_MAX];
    if (folder == NULL) return 0;
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return access(path, F_OK) == 0;
}

static int sync_with_faults(long call, int descriptor) {
    while (has_fault("stalled")) usleep(50000);
    if (has_fault("slow")) sleep(1);
    if (has_fault("failing")) {
        errno = EIO;
        return -1;
    }
    return (int)syscall(call, descriptor);
}

int fsync(int descriptor) { return sync_with_faults(SYS_fsync, descriptor); }

int fdatasync(int descriptor) { return sync_with_faults(SYS_fdatasync, descriptor); }
