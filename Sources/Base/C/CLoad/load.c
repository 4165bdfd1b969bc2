#define _GNU_SOURCE
#include "CLoad.h"

#include <sched.h>
#include <sys/epoll.h>
#include <sys/resource.h>

int downpour_poll_open(void) { return epoll_create1(EPOLL_CLOEXEC); }

int downpour_poll_add(int poll, int socket) {
    struct epoll_event event = {
        .events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data.fd = socket};
    return epoll_ctl(poll, EPOLL_CTL_ADD, socket, &event);
}

int downpour_poll_wait(int poll, uint32_t *events, int timeout_ms) {
    struct epoll_event ready[DOWNPOUR_POLL_EVENTS];
    int count = epoll_wait(poll, ready, DOWNPOUR_POLL_EVENTS, timeout_ms);
    for (int index = 0; index < count; index++) {
        int hangs_up = ready[index].events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR);
        events[index] = (uint32_t)ready[index].data.fd | (hangs_up ? DOWNPOUR_POLL_HANGUP : 0);
    }
    return count;
}

int downpour_allowed_cpus(int *cpus, int capacity) {
    cpu_set_t set;
    int count = 0;
    if (sched_getaffinity(0, sizeof set, &set) != 0) return 0;
    for (int cpu = 0; cpu < CPU_SETSIZE && count < capacity; cpu++) {
        if (CPU_ISSET(cpu, &set)) cpus[count++] = cpu;
    }
    return count;
}

int downpour_pin(int cpu) {
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(cpu, &set);
    return sched_setaffinity(0, sizeof set, &set);
}

uint64_t downpour_raise_file_limit(void) {
    struct rlimit limit = {0, 0};
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
    struct rlimit raised = {limit.rlim_max, limit.rlim_max};
    return setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}
