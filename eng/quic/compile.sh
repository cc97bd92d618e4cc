# Configures and compiles the sources for build.sh, which includes this file. The functions run in OpenSSL's source tree, and write to ../objects.

# Without fortify, whose helpers musl lacks. Each function gets its own section, so that the linker can drop unused ones.
flags='-std=gnu11 -w -pipe -fPIC -fvisibility=hidden -ffunction-sections -fdata-sections -fstack-protector-strong -U_FORTIFY_SOURCE -Wa,--noexecstack'
# ngtcp2 without its pools (NOMEMPOOL), which would add 12 KiB to an idle connection, both ends together. They gain no measurable speed.
ngtcp2_options="-O3 -fno-semantic-interposition -D_GNU_SOURCE -DHAVE_CONFIG_H -DBUILDING_NGTCP2 -DNOMEMPOOL $(echo -I../chirps -I../ngtcp2/{lib,crypto}{,/includes} -I. -Iinclude -Iproviders/{common,implementations}/include)"

# Generates OpenSSL's headers and the table of its sources, and applies the two changes to the sources.
configure() {
  local switch features=() folder
  # Leaves out the switches of features that this version of OpenSSL does not have.
  for switch in $(grep -v '^#' "$here/openssl.features"); do ! grep -qw -- "${switch#no-}" Configure || features+=("$switch"); done
  for folder in apps demos doc fuzz test; do mkdir -p "$folder" && : >"$folder/build.info"; done
  # With PERL=true, Configure skips its last step, which writes the Makefile.
  {
    perl Configure "linux-$machine" CC="$cc" PERL=true "${features[@]}" &&
      SOURCE_DATE_EPOCH=0 perl util/mkbuildinf.pl "$cc" "linux-$machine" >crypto/buildinf.h &&
      perl "$here/openssl.pl"
  } >configure.log 2>&1 || { tail -n 30 configure.log >&2; fail "OpenSSL cannot be configured."; }
  # A ticket's age is obfuscated modulo 2^32 (RFC 8446 section 4.2.11.1). OpenSSL subtracts without the modulus, and so refuses the early data of one
  # ticket in 1,200 after an hour.
  perl -0pi -e 's/ossl_time_subtract\(ossl_ms2time\((ticket_agel)\),\s*ossl_ms2time\((sess->ext.tick_age_add)\)\)/ossl_ms2time((uint32_t)($1 - $2))/' ssl/statem/extensions_srvr.c
  perl "$here/bbr.pl" ../ngtcp2/lib || say "BBR is not changed in this version, so links that lose packets will be slow"
}

# compile fast|plain: compiles everything with a plan of units.pl. The messages are in build.log.
compile() {
  local source options generator common
  common=$(<options.txt)
  rm -f ../objects/*
  perl "$here/units.pl" "$1" "$here" <sources.tsv >units.tsv 2>build.log || return
  {
    for source in $(ngtcp2_units "$1") ../ngtcp2/crypto/{shared,ossl/ossl}.c ../chirps/{tls,provider,oldlibc}.c; do job "$source" "$ngtcp2_options"; done
    while IFS=$'\t' read -r source options generator; do job "$source" "$common $options" "$generator"; done <units.tsv
  } >jobs.txt
  # Exit code 255 makes xargs stop at the first error.
  xargs -d '\n' -n 1 -P "$(nproc)" sh -c 'eval "$0" || exit 255' <jobs.txt >build.log 2>&1
}

# ngtcp2_units fast|plain: prints the sources to compile. A packet passes through a hundred small functions, which are inlined only within one unit.
# Two sources stay separate, because they have private names in common with others.
ngtcp2_units() {
  local source
  for source in ../ngtcp2/lib/*.c; do
    if [[ $1 == plain || $source == *_cc.c || $source == *_dcidtr.c ]]; then echo "$source"; else echo "#include \"$source\"" >&3; fi
  done 3>ngtcp2.c
  echo ngtcp2.c
}

# job SOURCE OPTIONS [GENERATOR]: prints the command that compiles a source. The object's name is its path, with + for /.
job() {
  local object=${1#../}
  echo "${3:+CC='$cc' perl $3 $1 && }$cc $flags $2 -c $1 -o ../objects/${object//\//+}.o"
}
