#!/usr/bin/env bash
# Counts lines with phrases that usually mark a sentence to rewrite, and British spelling, in comments, messages and pages.
# Ends with 1 if there are more than 3 for each 1,000 lines of comments. `eng/wording.sh --list [folder…]` prints each one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
limit=3
signs='(?i)\b(whoever|nobody|somebody|anew|(goes|going) on|under way|of its own|(?<!there )is no(?! longer)|any more|mind|why not'
signs+='|behaviours?|neighbour(s|ing)?|colour(s|ed)?|honour(s|ed)?|dial(led|ling)|cancell(ed|ing)|cent(re|red)|recognis(e|es|ed)|towards)\b'

files() { git ls-files -- "$@" | grep -E '\.(cs|md|sh|js|html)$' | grep -vE '^test/released/|/Released/[0-9]|^eng/wording\.sh$'; }

# Tests use some of the words as data: there, only comments count.
find_signs() {
  files "$@" | grep -vE '^[^ ]*Tests[^/]*/' | xargs -rd '\n' grep -HnP "$signs" || true
  files "$@" | grep -E '^[^ ]*Tests[^/]*/' | xargs -rd '\n' grep -HnP "//.*$signs" || true
}

if [ "${1:-}" = --list ]; then
  shift
  find_signs "$@"
  exit
fi

phrases=0 comments=0
for folder in Chirps.*/ src/*/ test/Chirps.*/ samples eng docs; do
  lines=$(files "$folder" | xargs -d '\n' cat | grep -cE '^ *//|[;{}] // ' || true)
  found=$(find_signs "$folder" | wc -l)
  printf '%-24s %6d lines of comments %5d with such phrases\n' "${folder%/}" "$lines" "$found"
  phrases=$((phrases + found)) comments=$((comments + lines))
done
printf '%d lines with such phrases, %d.%d for each 1,000 lines of comments; the limit is %d\n' "$phrases" $((phrases * 1000 / comments)) $((phrases * 10000 / comments % 10)) "$limit"
[ $((phrases * 1000)) -le $((limit * comments)) ]
