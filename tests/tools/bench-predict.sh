#!/usr/bin/env bash
# The four strategies in `tally bench predict` and `tally bench exchange`, and the flags that describe a network.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/tools/bench-lib.sh
. "$(dirname "$0")/bench-lib.sh"

core=(--matmul 100 --memory 10)
job=(--parameters 10k --batch-size 8 --compute 0.02 --bare --threads 1)

# ---- the table ----
# An all-reduce sends 2 (n - 1) / n of the gradient from each host, however many ranks it has.
holds "list(named) == ['allreduce', 'vote', 'async', 'pdadmm'] and near(r['parameters'], 7e9) and
    near(rows[0]['payload_per_host'], 1.5 * 7e9 * 4) + near(rows[0]['payload_per_host'], 1.5 * 7e9 * 8)" \
    predict --parameters 7B --hosts 4 --ranks-per-host 2 --link 10gbit,25us --compute 1 --bare "${core[@]}"
"$TALLY" bench predict "${job[@]}" "${core[@]}" --hosts 2..4 --net 10gbit,25us --html "$work/page.html" >"$work/out" || fail "predict"
[[ $(grep -cE '^ +[24]  [a-z]' "$work/out") == 8 && $(wc -L <"$work/out") -le 100 ]] || fail "$(<"$work/out")"
grep -q "2-bit boundaries, 4 layer groups" "$work/out" || fail "no layer groups: $(<"$work/out")"
grep -q "links: 10 Gbit/s" "$work/page.html" || fail "the page lacks the assumptions"
grep -q "pdadmm: from .* at 4\." "$work/page.html" || fail "the page has no plot"

# ---- predicted against simulated, with a slow host and with shared links ----
for net in sim:ranks=4,beta=4e-7,slow_node=2,slow_factor=5 sim:ranks=4,node=2,beta=8e-7; do
    "$TALLY" bench exchange "${job[@]}" --comm $net --repeats 24 --quiet --json >"$work/seen" || fail "exchange on $net"
    holds "len(rows) == 4 and ('slow link' in str(r['assumptions'])) == ('slow' in '$net') and
        all(x['method'] == y['method'] and abs(x['bytes_per_host'] / y['bytes_per_host'] - 1) < 0.05 and
            abs(x['step_ms'] / y['step_ms'] - 1) < 0.25 for x, y in zip(rows, json.load(open('$work/seen'))['rows']))" \
        predict "${job[@]}" "${core[@]}" --comm $net
done
# The table of all methods has the same row async.
holds "[abs(x['overlapped_ms'] / json.load(open('$work/seen'))['rows'][2]['step_ms'] - 1) < 0.25 for x in rows if x['exchange'] == 'async'] == [True]" \
    predict "${job[@]}" "${core[@]}" --net "$net" --hosts 2 --all

# ---- one spelling ----
seconds() { "$TALLY" train --data digits --model mlp:hidden=8 --steps 3 --quiet --json "$@" | field seconds; }
short=$(seconds --hosts 3 --ranks-per-host 2 --link 100mbit,20ms)
[[ -n $short && $short == "$(seconds --comm sim:ranks=6,node=2,alpha=20e-3,beta=8e-8)" ]] || fail "train --link differs from --comm"
holds "[(x['ranks'], x['bytes']) for x in rows] == [(2, 8000), (4, 8000)] and rows[0]['median_us'] > 2e4" \
    exchange --hosts 2..4 --link 1gbit,20ms --sizes 8kB --exchange allreduce
tiny=(train --data digits --model mlp:hidden=8 --steps 1 --threads 1 --link "1gbit,1ms")
expect 0 "8 ranks on 4 hosts" "$TALLY" "${tiny[@]}" --ranks-per-host 2
expect 0 "3 ranks on 3 hosts" "$TALLY" "${tiny[@]}" --ranks 3
expect 0 "link has no effect" "$TALLY" "${tiny[@]}" --comm self
expect 2 "such as 100mbit,20ms" "$TALLY" bench net --link 10
expect 2 "takes one count" "$TALLY" bench train --hosts 2..8
expect 2 "these ranks are real" "$TALLY" train --comm self --hosts 2
expect 2 "either --parameters" "$TALLY" bench exchange --parameters 1M --model mlp
expect 2 "either --hosts or --ranks" "$TALLY" bench predict --hosts 2 --ranks 2
expect 2 "did you mean --parameters" "$TALLY" bench predict --weights 25M
finish
