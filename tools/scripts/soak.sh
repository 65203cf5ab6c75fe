# shellcheck shell=bash
# Chooses and runs the parts of `verify --soak`, which config/soak-parts lists. Sourced by verify, whose functions it calls.
: "${top:?}"

soak_options=(-DexcludedGroups=none -Dtest.bounds=true
  # Simulated disks are in the heap, and a hunt runs one cluster on each core.
  -Dtest.forks=1 -Dtest.heap="$(nproc)g"
  # Both compilers of the JVM, as in production.
  -Dtest.compiler=-XX:+TieredCompilation
  # Production must pass each seed that has found a mutant.
  -Dsearch.controls=true
  # Seeds that the gate has fixed, so that a commit has one verdict.
  -Dchance="$(date +%s)")

part_names=() chosen_parts=() turn=''
declare -A part_minutes=() part_words=()

read_parts() {
  local name minutes words
  while read -r name minutes words; do
    part_names+=("$name")
    part_minutes[$name]=$minutes
    part_words[$name]=$words
  done < <(grep -vE '^(#|$)' "$top/config/soak-parts" | sed -zE 's/\n +/ /g')
}

# words_of PART REGEX: prints the words of that part that match, one on each line.
words_of() { tr ' ' '\n' <<<"${part_words[$1]}" | grep -E -- "$2" || true; }

# A class that was renamed would still run, in one of the last parts, but without its counts.
check_parts() {
  local name class
  for name in "${part_names[@]}"; do
    while read -r class; do
      [[ -n $(find "$top"/*/src/test/java -name "$class.java" -print -quit) ]] || die "config/soak-parts: $name names $class, which is no test class"
    done < <(words_of "$name" '(Test|IT)$')
  done
}

turn_file() { echo "${XDG_STATE_HOME:-$HOME/.local/state}/lockstep/soak-turn"; }

# next_part SECONDS: prints the part after the one that last had its turn on this machine. Without such a record, the hour chooses.
next_part() {
  local last index count=${#part_names[@]} cycle
  last=$(cat "$(turn_file)" 2>/dev/null) || true
  for index in "${!part_names[@]}"; do
    if [[ ${part_names[index]} == "$last" ]]; then echo "${part_names[(index + 1) % count]}"; return; fi
  done
  # The cycle is a prime number of hours. In a cycle of 40, a daily run would only ever meet five parts.
  cycle=$count
  until [[ $(factor "$cycle") == "$cycle: $cycle" ]]; do cycle=$((cycle + 1)); done
  echo "${part_names[$1 / 3600 % cycle % count]}"
}

# Called before anything is installed or run, so that a part which fails, is killed or cannot run here does not block the others.
take_turn() {
  [[ -n $turn ]] || return 0
  say "the next part of the soak is $turn, about ${part_minutes[$turn]} min; to repeat it: ./verify --soak $turn"
  mkdir -p "$(dirname "$(turn_file)")"
  echo "$turn" >"$(turn_file)"
}

# choose_parts [next | PART]...: sets chosen_parts; all, if none is named.
choose_parts() {
  local word name
  for word; do
    if [[ $word == next ]]; then
      turn=$(next_part "$EPOCHSECONDS")
      chosen_parts+=("$turn")
    elif [[ -n $word && -n ${part_words[$word]:-} ]]; then
      chosen_parts+=("$word")
    else
      say "the soak has no part \"$word\"; its parts are:"
      for name in "${part_names[@]}"; do printf '  %-16s about %2d min\n' "$name" "${part_minutes[$name]}" >&2; done
      exit 2
    fi
  done
  ((${#chosen_parts[@]})) || chosen_parts=("${part_names[@]}")
}

# classes_of PART Test|IT: prints for Maven the classes of that part, without those of earlier parts.
classes_of() {
  local earlier
  {
    # With exclusions alone, Maven would run all other classes.
    echo none
    words_of "$1" "$2\$"
    for earlier in "${part_names[@]}"; do
      [[ $earlier != "$1" ]] || break
      words_of "$earlier" "$2\$" | sed 's/^/!/'
    done
  } | paste -sd,
}

run_part() {
  local words counts log=soak-$1.log
  read -r -a words <<<"${part_words[$1]}"
  if [[ ${words[0]} == run ]]; then "${words[@]:1}"; return; fi
  mapfile -t counts < <(words_of "$1" ^-D)
  # Of two values for one name, Maven takes the later.
  run_tests "$log" -Pit -Dtest="$(classes_of "$1" Test)" -Dit.test="$(classes_of "$1" IT)" "${counts[@]}" "${soak_options[@]}" || return
  grep -q 'Tests run: [1-9]' "$top/target/$log" || { say "no test ran in the part $1"; return 1; }
}

# The parts that are no tests of Maven.
on_kubernetes() { "$top/tools/ci/kubernetes" "$@"; }
on_kernel() { "$top/tools/ci/kernels" "$1"; }
on_debian() { DEBIAN_SUITE=$1 "$top/tools/ci/fresh-root" --verify; }
with_ansible() { "$top/tools/ci/ansible"; }
real_boot() { "$top/tools/ci/boot"; }

# readme_commands FIRST,LAST: prints the commands in those rows of the README's table of bugs. LAST may be $.
# shellcheck disable=SC2016
readme_commands() { sed -nE '/^\| bug \| command \|$/,/^$/s/.*\| `([^`]+)` \|$/\1/p' "$top/README.md" | sed -n "$1p"; }

# from_readme FIRST,LAST: types these commands at the top of the tree, as a user does.
from_readme() {
  local commands typed verdict=0
  mapfile -t commands < <(readme_commands "$1")
  ((${#commands[@]})) || { say "the README's table of bugs has no command in the rows $1"; return 1; }
  for typed in "${commands[@]}"; do
    say "\$ $typed"
    (cd "$top" && bash -c "$typed" </dev/null) || { say "this command of the README has failed: $typed"; verdict=1; }
  done
  return "$verdict"
}

with_extra_draws() {
  local draws
  for draws; do
    unit_tests unit-tests.log -Dtest='io/lockstep/simulation/**/*Test,io/lockstep/fs/handover/Unsynced*Test' -DexcludedGroups=soak -Dsimulation.draws="$draws" || return
  done
}
