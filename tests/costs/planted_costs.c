// Preloaded into the broker to prove that the counters work: each recv() gains the costs that PLANTED_COST names.
#define _GNU_SOURCE
#include <malloc.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static void plant_allocations(void) {
  void* aligned = NULL;
  if (posix_memalign(&aligned, 64, 64) == 0) free(aligned);
  free(aligned_alloc(64, 64));
  free(realloc(malloc(8), 100000));
  free(calloc(1, 8));
  free(strdup("allocated inside the C library"));
}

// Bypasses the C library, as inlined code would.
static void plant_system_call(void) {
  long result = SYS_getppid;
  __asm__ volatile("syscall" : "+a"(result) : : "rcx", "r11", "memory");
}

static sem_t work;

static void* serve(void* unused) {
  for (;;) {
    if (sem_wait(&work) != 0) continue;
    free(malloc(8));
    plant_system_call();
  }
  return unused;
}

// The thread starts after the tracer has attached.
static void plant_on_other_thread(void) {
  static pthread_t thread;
  if (thread == 0 && (sem_init(&work, 0, 0) != 0 || pthread_create(&thread, NULL, serve, NULL) != 0)) abort();
  sem_post(&work);
}

ssize_t recv(int socket, void* into, size_t size, int flags) {
  const char* cost = getenv("PLANTED_COST");
  if (strcmp(cost, "allocations") == 0) plant_allocations();
  if (strcmp(cost, "system call") == 0) plant_system_call();
  if (strcmp(cost, "other thread") == 0) plant_on_other_thread();
  return recvfrom(socket, into, size, flags, NULL, NULL);
}
