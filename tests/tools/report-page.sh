#!/usr/bin/env bash
# The page of `tally report` in headless Chromium: what is there and where, in light and dark, on a
# phone, on paper, by keyboard; and axe-core finds nothing that keeps people from reading it.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/runs.sh"

here=$(cd "$(dirname "$0")" && pwd)
cd "$work" || exit 1
if ! python3 -c "import sys; sys.path.insert(0, '$here'); import browser; sys.exit(not browser.find())"; then
    skip "needs chromium: launch/setup --test"
fi
make_runs
crowd=()
for i in 1 2 3 4 5 6 7 8 9 10; do
    cp -r more-sums "crowd-$i"
    edit_manifest "crowd-$i" "s/\"rate\": \"0.1\"/\"rate\": \"0.1$i\"/"
    crowd+=("crowd-$i")
done

report() { "$TALLY" report "$@" 2>err || fail "report $*: $(cat err)"; }
report sums -o one.html
cp -r votes mammoth-WWW # wide letters
report sums more-sums votes served mammoth-WWW -o many.html
report "evil <b>" -o evil.html
report sums "${crowd[@]}" -o crowd.html
"$TALLY" bench train --data digits --model mlp:hidden=16 --threads 1 --comm sim:ranks=3 --rounds 1 --target 0.7 \
    --compare 'allreduce,vote,sparseloco,vote:lr=1e-9,async:exchange=vote,freeze=<b>' --html 'bench <b>.html' >out 2>err ||
    fail "bench train --html: $(cat err)"
grep -q '<b>' 'bench <b>.html' && fail "the benchmark's page has unescaped text"
"$TALLY" bench scaling --data digits --model mlp:hidden=16 --epochs 1 --html 'scaling <b>.html' >out 2>err ||
    fail "bench scaling --html: $(cat err)"
grep -q '<b>' 'scaling <b>.html' && fail "the scaling page has unescaped text"

"$here/get-axe" axe.js 2>err || {
    skip_part "$(cat err): the page was not checked by axe-core"
    : >axe.js
}
python3 "$here/report-page.py" axe.js one.html many.html 'bench <b>.html' 'scaling <b>.html' evil.html crowd.html || fail "the pages"
finish
