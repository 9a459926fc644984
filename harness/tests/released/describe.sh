#!/usr/bin/env bash
# The part of scripts/pin-release.sh that starts no server: it writes the help, the plans and the schema of the `depbench` in
# PATH to the current folder.
#   describe.sh SOURCE
set -euo pipefail
shopt -s globstar
source=$1
mkdir -p ansible experiments help

# The help of a command, and of all below it.
help() {
    local file verb
    file=help/$(IFS=. && echo "depbench${*:+.$*}").txt
    depbench "$@" --help >"$file"
    sed -nE '/^Usage:/,/^(Arguments|Options):/s/^  ([a-z]+)( .*|$)/\1/p' "$file" | while read -r verb; do
        [ "$verb" = help ] || help "$@" "$verb"
    done
}
help
depbench list >list.txt
[ ! -e help/depbench.audit.txt ] || depbench audit --print-catalogue >catalogue.yaml

# The plans of the release's own experiments, and of those that its manual shows.
awk '/^```/ { file = "" }
    before == "```yaml" && /^name: / { file = "experiments/" $2 ".yaml" }
    file { print >file }
    { before = $0 }' "$source"/docs/**/*.md
# Experiments may name scripts that lie beside them.
tar -cf - -C "$source" --exclude='*.md' --exclude=runs experiments | tar -xf -
cp "$source/ansible/inventory.example.yml" ansible
for file in experiments/**/*.yaml; do
    depbench plan "$file" >"${file%yaml}txt"
done
depbench schema >experiments/depbench.schema.json
