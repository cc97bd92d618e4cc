# Links the library for build.sh, which includes this file, and checks that it loads with old glibc and with musl. The functions run in OpenSSL's source tree.

oldest_glibc=2.25
library=../result/native/libchirps_quic.so

# Prints, as lines for objcopy, the replacement for each symbol of this machine's glibc that is too new. There are two kinds:
# - A function got a new symbol version when it moved (threads, in 2.34). The old version stays, at the same address.
# - The headers redirect a function to the variant of a later C standard (strtol to __isoc23_strtol, since 2.38). The plain function stays.
replacements() {
  "${prefix}objdump" -T "$($cc -print-file-name=libc.so.6)" | tr -d '()' | awk -v oldest="${oldest_glibc#2.}" '
    NF > 4 && !/\*UND\*/ && $(NF - 1) ~ /^GLIBC_2\./ {
      split($(NF - 1), version, ".")
      if (version[2] + 0 <= oldest + 0) old[$NF, $1] = $NF "@" $(NF - 1); else recent[$NF] = $1
    }
    END {
      for (name in recent) {
        plain = name
        if (sub(/^__isoc2[0-9a-z]_/, "", plain)) print name, plain
        else if ((name, recent[name]) in old) print name, old[name, recent[name]]
      }
    }'
}

link_library() {
  local strip=(-s)
  [ -z "${CHIRPS_SYMBOLS:-}" ] || strip=()
  # Exports only the functions of ngtcp2 and Chirps, so that this OpenSSL cannot conflict with another one in the process.
  echo '{ global: ngtcp2_*; chirps_*; local: *; };' >exports.map
  rm -f objects.a
  {
    replacements >replacements.txt &&
      "${prefix}ar" qcS objects.a ../objects/*.o &&
      "${prefix}objcopy" --redefine-syms=replacements.txt objects.a &&
      $cc -shared "${strip[@]}" -o "$library" -Wl,-soname,libchirps_quic.so,--version-script=exports.map,--gc-sections,--no-undefined,--build-id=sha1,-Map=map.txt \
        -Wl,-z,relro,-z,now,-z,noexecstack -Wl,--whole-archive objects.a -Wl,--no-whole-archive,--as-needed -ldl -lpthread &&
      link_smoke
  } 2>build.log
}

# Links the test program for each loader. Without the stack protector, which on arm64 needs glibc's loader.
link_smoke() {
  $cc -fno-stack-protector -c ../chirps/smoke.c -I../ngtcp2/{lib,crypto}/includes &&
    $cc -rdynamic -o ../result/smoke smoke.o -ldl &&
    $cc -rdynamic -o ../result/smoke-musl smoke.o -ldl -Wl,--dynamic-linker="/lib/ld-musl-$machine.so.1"
}

# The imports decide where the library loads.
check_imports() {
  local imports found
  imports=$("${prefix}objdump" -T "$library" | tr -d '()' | awk '/\*UND\*/ && $(NF - 1) ~ /^GLIBC_/ { print $NF, $(NF - 1) }')
  found=$(awk -F '[ .]' -v oldest="${oldest_glibc#2.}" '$3 + 0 > oldest + 0 { print $1 }' <<<"$imports" | xargs)
  [ -z "$found" ] || fail "The library must load with glibc $oldest_glibc, which lacks these symbols: $found."

  # The private functions of glibc that musl has too.
  local common='^__(assert_fail|ctype_(b|tolower|toupper)_loc|cxa_(atexit|finalize)|errno_location|isoc99_sscanf|stack_chk_fail|xpg_strerror_r)$'
  found=$(awk -v common="$common" '$1 ~ /^__|context$/ && $1 !~ common { print $1 }' <<<"$imports" | xargs)
  [ -z "$found" ] || fail "The library must load with musl, which lacks these symbols: $found."

  # Before 2.34, glibc had separate libraries for threads and for loading. musl accepts their names.
  found=$("${prefix}objdump" -p "$library" | awk '$1 == "NEEDED" && $2 !~ /^lib(c|dl|pthread)\.so/ { print $2 }' | xargs)
  [ -z "$found" ] || fail "The library must need only the C library, but needs $found."
}

# Prints the sources of OpenSSL that contribute nothing to the library: the next openssl.unused.
list_unused() {
  grep '^#' "$here/openssl.unused"
  sed -n '/^Linker script and memory map/,$p' "$work/openssl/map.txt" | tr '\n' ' ' \
    | grep -oE ' \.(text|data|rodata|bss)[^ ]* +0x0*[1-9a-f][0-9a-f]* +0x[1-9a-f][0-9a-f]* objects\.a\([^)]+\)' | sed -E 's/.*\((.*)\.o\)/\1/' | tr + / >"$work/used.txt"
  cut -f1 "$work/openssl/sources.tsv" | grep -vxFf "$work/used.txt" | LC_ALL=C sort
}
