#!/usr/bin/env bash
# dist: makes tools/target/dist from what Maven has just packaged, for tests that run the product; prints its directory.
# With LOCKSTEP_TESTED_DIST, the tests run that product instead.
set -euo pipefail
[[ -z ${LOCKSTEP_TESTED_DIST:-} ]] || exec echo "$LOCKSTEP_TESTED_DIST"
top=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../.." && pwd)
# shellcheck source=tools/scripts/common.sh
source "$top/tools/scripts/common.sh"
find_java || die "no Java 25 or newer found"
exec 6>"$top/tools/target/dist.lock"
flock 6
make_dist
dist=$(readlink -f "$top/tools/target/dist")
# The tests start some two hundred processes: one start of each role is spent on an archive of the classes that they load.
if [[ ! -e $dist/lockstep-$java_version.jsa && -w /dev/fuse ]]; then
  runs=${LOCKSTEP_RUNS:-${TMPDIR:-/tmp}/lockstep-runs-$EUID}
  mkdir -p "$dist/classes-$java_major" "$runs"
  run=$(mktemp -d "$runs/archive.XXXX")
  export LOCKSTEP_DIST=$dist
  trap '"$top/lockstep" quickstart stop --dir "$run/q" >&2 || true; rm -rf --one-file-system "$run"' EXIT
  "$top/lockstep" quickstart --dir "$run/q" --mount "$run/m" >&2
  cp "$top/README.md" "$run/m/a" && mkdir "$run/m/d" && mv "$run/m/a" "$run/m/d/" && cmp "$top/README.md" "$run/m/d/a" && ls -lR "$run/m" >&2
  "$top/lockstep" cluster status --output json --dir "$run/q" >&2
  "$top/lockstep" quickstart stop --dir "$run/q" >&2
  trap - EXIT
  make_archive "$dist"
  rm -rf --one-file-system "$run"
fi
echo "$dist"
