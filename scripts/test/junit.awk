# Turns nextest's JUnit report into the lines that summary.awk reads.
#
# Rust's test harness has no way to skip a test at run time. So a test that lacks something prints "skipped: REASON" and
# returns, and is taken out of the passed tests here.

function unescape(text) {
    gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text); gsub(/&quot;/, "\"", text); gsub(/&apos;/, "'", text)
    gsub(/&amp;/, "\\&", text); gsub(/\t/, " ", text)
    return text
}

function attribute(name) {
    match($0, " " name "=\"[^\"]*")
    return unescape(substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3))
}

BEGIN { OFS = "\t" }
/<testcase / { test = attribute("classname") " " attribute("name"); outcome = "passed"; reason = ""; quoted = 0 }
/<(failure|error)[ >\/]/ { outcome = "failed" }
/<skipped[ >\/]/ { outcome = "" }
{
    # The harness may have begun the line with the name of the test.
    line = $0
    sub(/^ *<system-(out|err)>/, "", line); sub(/<\/system-(out|err)>$/, "", line); sub(/^test [^ ]+ \.\.\. /, "", line)
}
line ~ /^skipped: / && outcome != "failed" { outcome = ""; print "skipped", test, unescape(substr(line, 10)) }
line ~ /^repeated: / { print "repeated", test, unescape(substr(line, 11)) }
line ~ /^kept: / && outcome == "failed" { print "kept", test, unescape(substr(line, 7)) }
# The summary quotes the first panic, because a log may keep only the end of the output. The report's own excerpt has the last.
/<system-err>/ { quoted = 0 }
# Between an assertion and the value that broke it lies its message, which may be the whole output of a run.
outcome == "failed" && quoted == 3 && line ~ /^(why:|  left:) / { reason = reason " " substr(unescape(line), 1, 300); quoted++ }
outcome == "failed" && quoted < 3 && (quoted || sub(/.*panicked at /, "", line)) {
    reason = (quoted++ ? reason " " : "") substr(unescape(line), 1, 300)
}
/<\/testcase>|<testcase .*\/>/ && outcome != "" { print outcome, test, reason }
