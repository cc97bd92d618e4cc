/* glibc has these three functions only since 2.33. With these replacements the library loads on older versions. */
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EMPTY_PATH 0x1000 /* AT_EMPTY_PATH */

struct stat;

int stat(const char *path, struct stat *result) { return (int)syscall(SYS_newfstatat, AT_FDCWD, path, result, 0); }
int lstat(const char *path, struct stat *result) { return (int)syscall(SYS_newfstatat, AT_FDCWD, path, result, AT_SYMLINK_NOFOLLOW); }
int fstat(int file, struct stat *result) { return (int)syscall(SYS_newfstatat, file, "", result, EMPTY_PATH); }

#ifdef __aarch64__
#include <sys/auxv.h>

/* libgcc reads the processor's features through a private function of glibc, which musl lacks. */
unsigned long __getauxval(unsigned long type) { return getauxval(type); }

/* On arm64 the stack protector's guard is a variable of glibc's loader, which musl lacks, so the library has its own. It is set from the kernel's random
   bytes before the other constructors run. Its first byte is zero, so that string functions can neither read nor write past it. */
unsigned long __stack_chk_guard;

__attribute__((constructor(101), no_stack_protector)) static void set_stack_guard(void) {
  __builtin_memcpy(&__stack_chk_guard, (const void *)getauxval(AT_RANDOM), sizeof __stack_chk_guard);
  __stack_chk_guard &= ~0xffUL;
}
#endif
