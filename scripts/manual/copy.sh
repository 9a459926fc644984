# shellcheck shell=bash
# Sourced by scripts/book.sh and scripts/package.sh.

# Copies the pages in the repository's layout, with the examples, the playbooks and the source files that they link to.
copy_manual() { # folder
    local page link linked=()
    while IFS=: read -r page link; do
        linked+=("$(realpath -s --relative-to=. "$(dirname "$page")/$link")")
    done < <(git ls-files -z '*.md' | xargs -0 grep -HoP '\]\(\K[^):#]+(?=[)#])' | sort -u)
    mkdir -p "$1"
    git ls-files -z '*.md' 'LICENSE-*' docs experiments ansible "${linked[@]}" | xargs -0 cp -P --parents -t "$1"
}
