/* A library for LD_PRELOAD that lets time pass, for Python and the native core alike.
 *
 * The file CLOCK_FILE holds the number of seconds that are added to the clocks. The kernel's
 * clocks stay right, so that number is subtracted from deadlines. libfaketime would break the
 * timed waits of Python's threads.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define FIND_REAL(name) \
    static __typeof__(name) *real; \
    if (!real) real = dlsym(RTLD_NEXT, #name)

static const volatile int64_t *passed_s = &(int64_t){0};

__attribute__((constructor)) static void map_file(void) {
    int file = open(CLOCK_FILE, O_RDONLY);
    passed_s = mmap(NULL, sizeof *passed_s, PROT_READ, MAP_SHARED, file, 0);
    if (passed_s == MAP_FAILED) abort();
    close(file);
}

static struct timespec for_kernel(const struct timespec *deadline) {
    int64_t seconds = deadline->tv_sec - *passed_s;
    return (struct timespec){seconds > 0 ? seconds : 0, deadline->tv_nsec};
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    FIND_REAL(clock_gettime);
    int result = real(clock, now);
    if (clock >= 0 && clock != CLOCK_PROCESS_CPUTIME_ID && clock != CLOCK_THREAD_CPUTIME_ID)
        now->tv_sec += *passed_s;
    return result;
}

time_t time(time_t *copy) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (copy) *copy = now.tv_sec;
    return now.tv_sec;
}

int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *deadline) {
    FIND_REAL(sem_clockwait);
    struct timespec until = for_kernel(deadline);
    return real(semaphore, clock, &until);
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    return sem_clockwait(semaphore, CLOCK_REALTIME, deadline);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *deadline) {
    FIND_REAL(pthread_cond_timedwait);
    struct timespec until = for_kernel(deadline);
    return real(condition, mutex, &until);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *deadline,
                    struct timespec *left) {
    FIND_REAL(clock_nanosleep);
    if (!(flags & TIMER_ABSTIME)) return real(clock, flags, deadline, left);
    /* Wake up once a second, because the clock may have moved past the deadline. */
    struct timespec now, second = {1, 0};
    while (clock_gettime(clock, &now) == 0 && now.tv_sec + 1 < deadline->tv_sec) {
        int error = real(clock, 0, &second, NULL);
        if (error) return error;
    }
    struct timespec until = for_kernel(deadline);
    return real(clock, flags, &until, left);
}
