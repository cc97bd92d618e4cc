# Selects the compiler and checks the tools for build.sh, which includes this file.

# Sets `cc`, the compiler's command, and `prefix`, which is the start of the names of binutils for another processor.
select_compiler() {
  prefix=''
  [ "$(uname -m)" = "$machine" ] || prefix=$machine-linux-gnu-
  cc=${CC:-${prefix}gcc}
  [ -n "${CC:-}" ] || has "$cc" || ! has clang || cc=clang
  if [ -n "$prefix" ] && is_clang; then cc+=" --target=$machine-linux-gnu"; fi
}

is_clang() { [[ $($cc --version 2>/dev/null) == *clang* ]]; }

# Ends the build with one message that names everything that is missing, and the command that installs it.
check_tools() {
  local missing=() packages=() tool suffix='' headers=libc6-dev
  if [ -n "$prefix" ]; then suffix=-${machine/_/-}-linux-gnu headers=libc6-dev-${processor/x64/amd64}-cross; fi

  if ! has "${cc%% *}"; then
    case "$cc" in
      *clang*) lacks "${cc%% *}" "clang $headers" ;;
      *) lacks "${cc%% *}" "gcc$suffix $headers" ;;
    esac
  elif [[ $($cc -dumpmachine) != "$machine"-* ]]; then
    unavailable "The compiler $cc does not compile for $processor; set CC to one that does."
  elif [[ $($cc -dumpmachine) == *-musl* ]]; then
    unavailable "The library runs with musl, but must be built on a system with glibc."
  elif ! $cc -E -x c - <<<$'#include <errno.h>\n#include <sys/auxv.h>' >/dev/null 2>&1; then
    lacks "the headers of glibc" "$headers"
  fi
  for tool in ar as ld objcopy objdump; do has "$prefix$tool" || lacks "$prefix$tool" "binutils$suffix"; done

  # Minimal systems have an interpreter without the standard modules, which OpenSSL's scripts use.
  if ! has perl; then
    lacks perl perl
  elif ! perl -e 'require "$_.pm" for @ARGV' bigint FindBin File/{Compare,Copy,Find,Spec/Functions} Getopt/Std IPC/Cmd Pod/Usage 2>/dev/null; then
    lacks "the standard modules of perl" perl
  fi

  for tool in awk:gawk cmp:diffutils gzip:gzip tar:tar xargs:findutils xz:xz-utils; do has "${tool%:*}" || lacks "${tool%:*}" "${tool#*:}"; done
  ! needs_download || has curl || has wget || lacks "curl or wget" "curl ca-certificates"

  [ "${#missing[@]}" -gt 0 ] || return 0
  local names
  printf -v names '%s, ' "${missing[@]}"
  unavailable "This machine lacks ${names%, }; $(install_advice)."
}

# lacks WHAT PACKAGES: records a missing tool for check_tools, with Debian's packages for it.
lacks() {
  local package
  missing+=("$1")
  for package in $2; do [[ " ${packages[*]} " == *" $package "* ]] || packages+=("$package"); done
}

install_advice() {
  local list=${packages[*]}
  if has dnf && [ -z "$prefix" ]; then
    list=${list/libc6-dev/glibc-devel}
    echo "run \`dnf install ${list/xz-utils/xz}\`"
  else
    echo "on Debian and Ubuntu, run \`apt install $list\`"
  fi
}
