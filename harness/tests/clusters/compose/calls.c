// calls FIRST LAST [ARGUMENT]: prints the system calls in this range that seccomp forbids. `clone`, `socket` and `personality`
// may stand for their numbers.
//
// None of them is executed. A second filter asks for a tracer, which fails with ENOSYS unless the first filter has refused.
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// The last argument of the calls that must not be executed.
#define MARK 0x5eccL

static long number(const char *word) {
    if (!strcmp(word, "clone")) return SYS_clone;
    if (!strcmp(word, "socket")) return SYS_socket;
    if (!strcmp(word, "personality")) return SYS_personality;
    return strtol(word, NULL, 0);
}

int main(int count, char **words) {
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[5])),
        BPF_JUMP(BPF_JMP | BPF_JEQ, MARK, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_TRACE),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {4, filter};
    if (count < 3 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program)) return 1;
    for (long call = number(words[1]); call <= number(words[2]); call++) {
        syscall(call, count > 3 ? number(words[3]) : 0L, 0L, 0L, 0L, 0L, MARK);
        int is_forbidden = errno == EPERM;
        // This clears the mark from its register.
        syscall(SYS_getpid, 0L, 0L, 0L, 0L, 0L, 0L);
        if (is_forbidden) printf("%ld ", call);
    }
    puts(".");
}
