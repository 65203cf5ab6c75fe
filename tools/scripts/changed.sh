# shellcheck shell=bash
# Chooses the modules that `verify --changed` tests. Sourced by verify, after checked.sh.
: "${top:?}"

# The commits whose tests have passed, one on each line.
tested_file() { echo "$(own_git rev-parse --path-format=absolute --git-common-dir)/lockstep-tested"; }

last_tested() { newest_passed "$(tested_file)"; }

# remember_tested COMMIT: takes what clean_head printed before the build.
remember_tested() { [[ -z $1 || $1 != "$(clean_head)" ]] || echo "$1" >>"$(tested_file)"; }

all_modules() { sed -nE 's,.*<module>(.*)</module>.*,\1,p' "$top/pom.xml"; }

# with_users MODULE...: prints these modules, and those that use them, directly or through others.
with_users() {
  local found
  (($#)) || return 0
  # Each pom.xml also names its own module.
  mapfile -t found < <(cd "$top" && grep -lE "<artifactId>lockstep-($(IFS='|'; echo "$*"))<" -- */pom.xml | cut -d/ -f1)
  if ((${#found[@]} > $#)); then with_users "${found[@]}"; else printf '%s\n' "${found[@]}"; fi
}

# changed_modules [COMMIT]: prints the modules that have changed since that commit, and their users. Without a commit, prints all.
# The scripts and the documents have their tests in tools.
changed_modules() {
  local file
  local -A changed=()
  [[ -n ${1:-} ]] || { all_modules; return; }
  while IFS= read -r file; do
    if [[ $file == pom.xml || $file == .mvn/* || $file == config/* ]]; then all_modules; return
    elif [[ -e $top/${file%%/*}/pom.xml ]]; then changed[${file%%/*}]=1
    else changed[tools]=1
    fi
  done < <(own_git diff --name-only --no-renames "$1"; own_git ls-files --others --exclude-standard)
  with_users "${!changed[@]}"
}

# tests_outside MODULE...: prints the *Test classes of all other modules.
tests_outside() {
  local module
  for module in $(all_modules); do
    [[ " $* " == *" $module "* ]] || find "$top/$module/src" -name '*Test.java' -printf '%P\n'
  done | sed 's,^test/java/,,'
}
