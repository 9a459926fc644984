#!/usr/bin/env bash
# The part of `make.sh` that starts no server: it writes the help, the plans and the schema of the `depbench` in PATH
# to the current folder.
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
    for verb in $(sed -nE '/^Usage:/,/^(Arguments|Options):/s/^  ([a-z]+)( .*|$)/\1/p' "$file"); do
        [ "$verb" = help ] || help "$@" "$verb"
    done
}
help
depbench list >list.txt

# The plans of the experiments that are here already, of the release's own experiments, and of those that its manual shows.
awk '/^```/ { file = "" }
    before == "```yaml" && /^name: / { file = "experiments/" $2 ".yaml" }
    file { print >file }
    { before = $0 }' "$source"/docs/**/*.md
# Experiments may name scripts that lie beside them.
find "$source/experiments" -maxdepth 1 -type f ! -name '*.md' -exec cp -t experiments {} +
cp "$source/ansible/inventory.example.yml" ansible
for file in experiments/*.yaml; do
    depbench plan "$file" >"${file%yaml}txt"
done
depbench schema >experiments/depbench.schema.json
