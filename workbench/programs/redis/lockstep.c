/*
 * Runs an unmodified Redis or Valkey server in lockstep with a simulation. The dynamic linker loads
 * this library first (LD_PRELOAD), so its functions replace those of the C library.
 *
 * Standard input is a socket to the simulator; lockstep_server.ts is the other end. When the server
 * has nothing left to do, epoll_wait reports that, and blocks until the simulator sends a step. The
 * clocks change only then. Clients are Unix sockets that this library opens itself, because the
 * kernel delivers their data synchronously, which it does not promise for loopback TCP.
 *
 * The library also replaces the entropy, runs background threads one at a time, and reports each
 * fsync, so that a power cut knows which data it may lose. It ships as source, and install.ts compiles
 * it on first use.
 */
#undef _FORTIFY_SOURCE
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Returns the C library's version of a function that this file replaces. */
#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

/* The kinds of messages. lockstep_server.ts lists them in the same order. */
enum { TICK, OPEN, DATA, CLOSE, TERMINATE, IDLE, SYNC, ESCAPE };

enum {
  CHANNEL = STDIN_FILENO,
  /* The most data that one message carries. It fits into the buffer of a Unix socket. */
  DATA_BYTES_MAX = 65536,
  /* The server rejects descriptors much above maxclients, so this library keeps out of that range. */
  OWN_DESCRIPTOR_MIN = 16384,
  /* A server has up to five background threads. */
  THREADS_MAX = 16,
  /* This is above the largest real pid, so a signal that the server sends cannot reach a process. */
  FAKE_PID = 4194305,
};

/* A step that the simulator sends, followed by `size` bytes. Doubles are easy to write in JavaScript. */
static struct { double kind, client, size, wall_us, monotonic_us; } step;
static char data[DATA_BYTES_MAX], entropy[64];
static FILE *reports;
/* The epoll instance that watches this library's ends of the client sockets. */
static int clients;
static int is_serving;
/* Counts the starts and ends of steps, so it is odd during a step. The supervisor reads it too. */
static volatile unsigned *progress;

static void receive(void *buffer, size_t size) {
  if (size > 0 && recv(CHANNEL, buffer, size, MSG_WAITALL) != (ssize_t)size) _exit(0);
}

static void report(int32_t kind, int32_t value, const void *bytes, int32_t size) {
  int32_t header[] = {kind, value, size};
  fwrite(header, sizeof header, 1, reports);
  fwrite(bytes, 1, size, reports);
}

/* Tells the simulator that the server tried to leave it. Checks at startup may fail harmlessly. */
static int refuse(const char *action) {
  if (is_serving) report(ESCAPE, 0, action, strlen(action));
  errno = EPERM;
  return -1;
}

/* Moves a descriptor out of the server's range, unless the limit on open files is too low. */
static int move_up(int descriptor) {
  int moved = fcntl(descriptor, F_DUPFD, OWN_DESCRIPTOR_MIN);
  if (moved < 0) return descriptor;
  close(descriptor);
  return moved;
}

/* The supervisor: a parent process that ends a stuck server and removes the server's directory. */

static int remove_entry(const char *path, const struct stat *info, int type, struct FTW *walk) {
  remove(path);
  return 0;
}

/* Returns whether the simulator is waiting for the server, rather than the other way around. */
static int is_awaited(void) {
  int unread_steps = 0, unread_reports = 0;
  ioctl(CHANNEL, FIONREAD, &unread_steps);
  ioctl(CHANNEL, TIOCOUTQ, &unread_reports);
  return (*progress % 2 == 1 || unread_steps > 0) && unread_reports == 0;
}

/* Waits until the server exits or is stuck, or the simulator has gone, and records the reason. */
static void supervise(pid_t server, int server_pipe, int stuck_seconds_max) {
  struct pollfd ends[] = {{CHANNEL, POLLRDHUP}, {server_pipe, POLLIN}};
  int stuck_seconds = 0, status;
  /* Counting timeouts instead of reading a clock ignores the time for which a laptop was asleep. */
  for (unsigned seen = 0; stuck_seconds < stuck_seconds_max && poll(ends, 2, 1000) <= 0;) {
    stuck_seconds = seen == *progress && is_awaited() ? stuck_seconds + 1 : 0;
    seen = *progress;
  }
  if (ends[1].revents == 0) kill(server, SIGKILL);
  waitpid(server, &status, 0);
  if (stuck_seconds == stuck_seconds_max) printf("\nstuck\n");
  else if (WIFEXITED(status)) printf("\nexit code %d\n", WEXITSTATUS(status));
  else printf("\nsignal %d\n", WTERMSIG(status));
  fflush(stdout);
  /* The simulator reads the server's files before it closes its end. */
  shutdown(CHANNEL, SHUT_WR);
  while (recv(CHANNEL, data, sizeof data, 0) > 0) {}
}

/* Runs before the server's main function, and returns only in the process that becomes the server. */
__attribute__((constructor)) static void start(void) {
  /* Without these variables, the caller only wants to know whether the library gets loaded. */
  if (getenv("LOCKSTEP_DIRECTORY") == NULL) {
    printf("preloaded into %s\n", program_invocation_name);
    fflush(stdout);
    _exit(0);
  }
  /* Creating the directory here leaves no moment at which only the simulator could remove it. */
  signal(SIGPIPE, SIG_IGN);
  char *directory = mkdtemp(strdup(getenv("LOCKSTEP_DIRECTORY")));
  if (directory == NULL || REAL(chdir)(directory) != 0) _exit(1);
  reports = fdopen(dup(CHANNEL), "w");
  report(IDLE, 0, directory, strlen(directory));
  fflush(reports);
  int server_pipe[2];
  progress = mmap(NULL, sizeof *progress, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  /* The first step arrives once the simulator has put the data files into the directory. */
  if (recv(CHANNEL, &step, sizeof step, MSG_WAITALL) == sizeof step &&
      recv(CHANNEL, entropy, sizeof entropy, MSG_WAITALL) == sizeof entropy &&
      freopen("server.log", "a", stdout) && dup2(fileno(stdout), STDERR_FILENO) >= 0 &&
      pipe(server_pipe) == 0) {
    *progress = 1;
    pid_t server = REAL(fork)();
    if (server == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      /* This also grows the table of descriptors, which is slow once there are threads. */
      clients = move_up(epoll_create1(0));
      return;
    }
    close(server_pipe[1]);
    if (server > 0) supervise(server, server_pipe[0], atoi(getenv("LOCKSTEP_STUCK_SECONDS")));
  }
  nftw(directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
  _exit(0);
}

/*
 * Background threads sync files and free memory. They would race with the main thread, so each runs
 * only while the main thread waits for it, until it waits for a condition variable again.
 */

static struct thread {
  void *(*main)(void *), *argument;
  pthread_cond_t *awaited;
  sem_t turn;
} threads[THREADS_MAX];
static int thread_count;
static sem_t main_turn;
static __thread struct thread *self;

static void take_turn(sem_t *turn) {
  while (sem_wait(turn) != 0) {}
}

static void run_background_threads(void) {
  for (int i = 0; i < thread_count; i++) {
    if (threads[i].awaited != NULL) continue;
    sem_post(&threads[i].turn);
    take_turn(&main_turn);
  }
}

static void *run_thread(void *thread) {
  self = thread;
  take_turn(&self->turn);
  return self->main(self->argument);
}

int pthread_create(pthread_t *id, const pthread_attr_t *options, void *(*main)(void *), void *argument) {
  if (is_serving || thread_count == THREADS_MAX) return refuse("starting a thread"), EAGAIN;
  if (thread_count == 0) sem_init(&main_turn, 0, 0);
  struct thread *thread = &threads[thread_count++];
  *thread = (struct thread){main, argument};
  sem_init(&thread->turn, 0, 0);
  return REAL(pthread_create)(id, options, run_thread, thread);
}

int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex) {
  pthread_mutex_unlock(mutex);
  if (self == NULL) run_background_threads();
  else {
    self->awaited = condition;
    sem_post(&main_turn);
    take_turn(&self->turn);
  }
  return pthread_mutex_lock(mutex);
}

int pthread_cond_broadcast(pthread_cond_t *condition) {
  for (int i = 0; i < thread_count; i++)
    if (threads[i].awaited == condition) threads[i].awaited = NULL;
  return 0;
}

int pthread_cond_signal(pthread_cond_t *condition) { return pthread_cond_broadcast(condition); }

/* The event loop. A client is identified by the descriptor of this library's end of its socket. */

/* Reports what the server has sent to its clients, and returns whether there was anything. */
static int report_output(void) {
  struct epoll_event ready[64];
  int count = epoll_pwait(clients, ready, 64, 0, NULL);
  for (int i = 0; i < count; i++) {
    int client = ready[i].data.fd;
    ssize_t size = read(client, data, sizeof data);
    report(size > 0 ? DATA : CLOSE, client, data, size > 0 ? size : 0);
    if (size <= 0) close(client);
  }
  return count > 0;
}

static void open_client(void) {
  struct sockaddr_un address = {AF_UNIX, "server.socket"};
  int client = move_up(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0));
  struct epoll_event event = {EPOLLIN, {.fd = client}};
  /* Without a spare descriptor, the server would try to accept the connection forever. */
  if (close(dup(client)) != 0 ||
      REAL(connect)(client, (struct sockaddr *)&address, sizeof address) != 0 ||
      epoll_ctl(clients, EPOLL_CTL_ADD, client, &event) != 0)
    refuse("having this many connections");
  else report(OPEN, client, "", 0);
}

static void send_to_server(int client, ssize_t size) {
  ssize_t sent = send(client, data, size, MSG_NOSIGNAL);
  if (sent < size && (sent >= 0 || errno == EAGAIN)) refuse("leaving a client's data unread");
}

int epoll_wait(int poller, struct epoll_event *events, int events_max, int timeout_ms) {
  do {
    run_background_threads();
    int count = epoll_pwait(poller, events, events_max, 0, NULL);
    if (count != 0 || timeout_ms == 0) return count;
  } while (report_output());
  is_serving = 1;
  report(IDLE, timeout_ms, "", 0);
  fflush(reports);
  *progress += 1;
  /* Peeking leaves the step unread, so the supervisor sees at every moment that it is pending. */
  recv(CHANNEL, data, 1, MSG_PEEK);
  *progress += 1;
  receive(&step, sizeof step);
  receive(data, step.size);
  if (step.kind == OPEN) open_client();
  else if (step.kind == DATA) send_to_server(step.client, step.size);
  else if (step.kind == CLOSE) close(step.client);
  else if (step.kind == TERMINATE) raise(SIGTERM);
  return epoll_pwait(poller, events, events_max, 0, NULL);
}

/* Delivers the last replies of a server that shuts down. */
__attribute__((destructor)) static void finish(void) {
  while (report_output()) {}
  fflush(reports);
}

/* Clocks, randomness and the rest of the machine. */

int clock_gettime(clockid_t clock, struct timespec *now) {
  int64_t us = clock == CLOCK_REALTIME ? step.wall_us : step.monotonic_us;
  *now = (struct timespec){us / 1000000, us % 1000000 * 1000};
  return 0;
}

int gettimeofday(struct timeval *now, void *zone) {
  int64_t us = step.wall_us;
  *now = (struct timeval){us / 1000000, us % 1000000};
  return 0;
}

time_t time(time_t *result) {
  time_t now = step.wall_us / 1000000;
  if (result != NULL) *result = now;
  return now;
}

FILE *fopen(const char *path, const char *mode) {
  if (strcmp(path, "/dev/urandom") == 0) return fmemopen(entropy, sizeof entropy, "r");
  /* Valkey reads the processor's cycle counter instead of a clock if this file says that it can. */
  return REAL(fopen)(strcmp(path, "/proc/cpuinfo") == 0 ? "/dev/null" : path, mode);
}

/* A script can read INFO before the simulator cleans it, so hide the use of memory and CPU here. */
int open(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = flags & O_CREAT ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return openat(AT_FDCWD, strcmp(path, "/proc/self/stat") == 0 ? "/dev/null" : path, flags, mode);
}

int getrusage(int who, struct rusage *usage) {
  memset(usage, 0, sizeof *usage);
  return 0;
}

/* The server orders some things by their address, such as clients that time out together. */
void *mmap(void *address, size_t size, int protection, int flags, int file, off_t offset) {
  static uintptr_t next = (uintptr_t)1 << 37;
  if (address == NULL) address = (void *)next;
  if (address == (void *)next) next += (size + 0xffff) & ~(size_t)0xffff;
  return (void *)syscall(SYS_mmap, address, size, protection, flags, file, offset);
}

/* The simulator keeps track of the durable length of each file, so the real disk need not sync. */
int fsync(int file) {
  struct stat info;
  if (fstat(file, &info) != 0) return -1;
  uint64_t synced[] = {info.st_ino, info.st_size};
  report(SYNC, 0, synced, sizeof synced);
  return 0;
}

int fdatasync(int file) { return fsync(file); }
pid_t getpid(void) { return FAKE_PID; }
char *getcwd(char *buffer, size_t size) { return buffer ? strncpy(buffer, "/data", size) : strdup("/data"); }
int chdir(const char *path) { return refuse("changing the directory"); }
pid_t fork(void) { return refuse("a background save or rewrite (fork)"); }

#ifdef __GLIBC__
FILE *fopen64(const char *path, const char *mode) __attribute__((alias("fopen")));
int open64(const char *path, int flags, ...) __attribute__((alias("open")));
void *mmap64(void *address, size_t size, int protection, int flags, int file, off64_t offset) {
  return mmap(address, size, protection, flags, file, offset);
}
#define ADDRESS __CONST_SOCKADDR_ARG
#else
#define ADDRESS const struct sockaddr *
#endif

int connect(int socket, ADDRESS address, socklen_t size) {
  const struct sockaddr_in *peer;
  memcpy(&peer, &address, sizeof peer);
  /* Nothing can listen on port 0. A failover makes the old primary a replica of that port. */
  if (peer->sin_family == AF_INET && peer->sin_port == 0) return errno = ECONNREFUSED, -1;
  return refuse("connecting to another server");
}

int listen(int socket, int backlog) {
  return is_serving ? refuse("listening on another port") : REAL(listen)(socket, backlog);
}
