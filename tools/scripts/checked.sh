# shellcheck shell=bash
# The static checks. The gate remembers the commits that passed them, and checks only what has changed since. Sourced by verify.
: "${top:?}"

# An unpacked archive of the sources may lie inside another repository.
own_git() { [[ -e $top/.git ]] && git -C "$top" "$@" 2>/dev/null; }

# One commit on each line. The work trees of a clone share this file.
checked_file() { echo "$(own_git rev-parse --path-format=absolute --git-common-dir)/lockstep-checked"; }

# Each release has passed, and its stored cluster is named after its commit.
passed_commits() {
  basename -s .tar.xz "$top"/tools/src/test/releases/*.tar.xz
  grep -hsxE '[0-9a-f]{40,}' "$@" || true
}

# newest_passed FILE...: prints the newest ancestor of HEAD that is a release or is in a file, if there is one.
newest_passed() { grep -m1 -f <(passed_commits "$@" | sed 's/^/^/') <(own_git rev-list --topo-order HEAD) || true; }

# Reads a pom.xml, and prints the versions and options of Error Prone and of the formatter. The profile that switches it off does not count.
check_settings() { sed -nE '/errorprone=off/d; /errorprone|error_prone|-Xep|google-java-format/p; /spotless-maven-plugin/,/<\/plugin>/p'; }

# Prints the newest ancestor of HEAD that has passed, unless the settings of the checks have changed since.
# Any other commit would not do: the formatter compares with the merge base, which may never have passed.
last_checked() {
  local commit
  commit=$(newest_passed "$(checked_file)" "$top/config/checked-commit")
  [[ -n $commit ]] || return 0
  [[ $(own_git show "$commit:pom.xml" | check_settings) != "$(check_settings <"$top/pom.xml")" ]] || echo "$commit"
}

# Prints HEAD, unless the work tree differs from it.
clean_head() {
  local changes
  changes=$(own_git status --porcelain --untracked-files=normal) && [[ -z $changes ]] || return 0
  own_git rev-parse HEAD
}

# remember_checked COMMIT: takes what clean_head printed before the checks. They say nothing about a commit if they saw other files.
remember_checked() { [[ -z $1 || $1 != "$(clean_head)" ]] || echo "$1" >>"$(checked_file)"; }

# run_formatter check|apply [COMMIT]
run_formatter() { run_maven format.log -q "com.diffplug.spotless:spotless-maven-plugin:$1" ${2:+"-DratchetFrom=$2"}; }

# error_prone [COMMIT]
error_prone() {
  local files roots=("$top"/*/src/*/java) only=()
  if [[ -n ${1:-} ]]; then
    files=$(cd "$top" && { git diff --name-only "$1" -- '*.java'; git ls-files --others --exclude-standard '*.java'; })
    only=(-Dlint.files="none,$(sed -nE 's,/src/.*/,/src/**/,p' <<<"$files" | paste -sd,)" -Dlint.sourcepath="$(IFS=:; echo "${roots[*]}")")
  fi
  rm -rf "$top/system-tests/target/checked"
  run_maven error-prone.log -Pbuilt,error-prone -pl system-tests -am test-compile "${only[@]}"
}

lint() { "$top/tools/scripts/lint" "$@"; }

# The soak's part: all checks, on all files.
static_checks() {
  local head
  head=$(clean_head)
  run_formatter check && side_by_side error_prone -- lint && remember_checked "$head"
}
