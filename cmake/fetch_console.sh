#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: fetch_console.sh DIRECTORY
#
# Fetches the packages of runtime/console/package-lock.json and creates DIRECTORY with the files that the console loads.
# The directory appears complete or not at all. cmake/setup.sh calls this script.
set -euo pipefail

destination=${1:?usage: fetch_console.sh DIRECTORY}
console=$(realpath "$(dirname "$0")/../runtime/console")

die() {
  echo "setup: Preact, htm and uPlot could not be fetched: $*" >&2
  exit 1
}

command -v npm >/dev/null || die "npm is not installed."

destination=$(realpath -m "$destination")
mkdir -p "$(dirname "$destination")"
scratch=$(mktemp -d "$destination.XXXXXX")
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

cp "$console/package.json" "$console/package-lock.json" .
if ! npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --cache="$scratch/cache" --loglevel=error \
  --fetch-retries=1 --fetch-retry-mintimeout=500 --fetch-timeout=20000 >npm.log 2>&1; then
  die "$(head -n 5 npm.log)"
fi

mkdir files
cp node_modules/preact/dist/preact.mjs files/preact.js
# A browser resolves a package name only through an inline import map, which the console's security policy forbids.
sed 's|from"preact"|from"./preact.js"|' node_modules/preact/hooks/dist/hooks.mjs >files/preact-hooks.js
sed -E 's#from"(preact|htm)"#from"./\1.js"#g' node_modules/htm/preact/index.module.js >files/preact-htm.js
printf '\nexport * from "./preact-hooks.js";\n' >>files/preact-htm.js
cp node_modules/htm/dist/htm.module.js files/htm.js
cp node_modules/uplot/dist/uPlot.iife.min.js files/uplot.js
cp node_modules/uplot/dist/uPlot.min.css files/uplot.css
sed -i '\|^//# sourceMappingURL=|d' files/*.js
for package in preact htm uplot; do
  cp "node_modules/$package/LICENSE" "files/LICENSE-$package"
done

# Another run may have finished first.
mv --no-target-directory files "$destination" 2>mv.log || [[ -d $destination ]] || die "$(<mv.log)"
