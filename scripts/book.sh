#!/usr/bin/env bash
# Builds the manual as a book with a search, in dist/book. It needs mdBook.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/manual/copy.sh
command -v mdbook >/dev/null || { echo "mdBook is missing. Install it with: cargo install --locked mdbook" >&2 && exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
copy_manual "$work/src"
cp docs/book.toml "$work"
{
    printf '# Summary\n\n[Introduction](README.md)\n[Contents](docs/README.md)\n\n'
    sed -n '/^## /,$ {s/^#//; s|](|](docs/|; s|docs/\.\./||; p}' docs/README.md
} >"$work/src/SUMMARY.md"
mdbook build "$work" --dest-dir "$PWD/dist/book"
