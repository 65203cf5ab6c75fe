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
# The tests start thousands of processes.
[[ ! -w /dev/fuse ]] || "$top/tools/scripts/train" "$dist" >&2
echo "$dist"
