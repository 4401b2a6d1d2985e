#!/usr/bin/env bash
# --snapshot-every without --output on hosts with their own disks: it needs no UDP, and survives a host that is cut off.
# The doctor finds the firewall.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/cluster/elastic-lib.sh
. "$(dirname "$0")/elastic-lib.sh"

make_cluster 3
why=$(cluster exec 1 nft add table inet test 2>&1) || skip "no nftables: $why"

# The usual kind of firewall: it lets replies in, and one range of ports.
for host in 1 2 3; do
    printf '%s\n' "flush ruleset" "table inet test { chain in {" "type filter hook input priority 0" "iif lo accept" \
        "ct state established accept" "udp dport 50000-50001 accept" "meta l4proto udp drop" "}" "}" |
        cluster exec "$host" nft -f - || fail "nft refuses the rules"
done
timeout 60 "$TALLY" cluster mpirun -n 2 "$TALLY" doctor >report 2>&1 </dev/null
grep -A 1 "^wrong  *udp .*do not reach" report | grep -q -- "-> .*TALLY_UDP_PORTS=" ||
    fail "the doctor misses the firewall: $(<report)"

# The error feedback of topk belongs to single ranks.
training=(train --data digits --model mlp:hidden=24 --batch-size 8 --threads 1 --exchange gather --compression topk
    --steps 200 --json)
whole=$("$TALLY" "${training[@]}" --ranks 3 --quiet 2>err | field final_weights_xxh3)
has_saved() { cluster exec 3 sh -c "grep -qs '\"saved\": [1-9]' $work/disk/tally-run-*/elastic.json"; }

cluster exec 1 env -C "$work/disk" "$TALLY" launch --hostfile "$hosts" --remote-shell "$remote_shell" \
    --host-timeout 10 "${training[@]}" --trainer.nap 0.05 --snapshot-every 10 >out 2>err </dev/null &
job=$!
await has_saved
cluster cut 3
await_message "runs on 2 hosts with 3 ranks from step [1-9]"
wait "$job" || fail "without host 3: exit $?: $(tail -n 5 err)"
[[ -n $whole && $(field final_weights_xxh3 <out) == "$whole" ]] || fail "other weights without host 3"
for host in 1 2; do
    [[ $(cluster exec "$host" ls "$work/disk") != *tally-run-* ]] || fail "host $host keeps the temporary folder"
done
[ -z "$(processes 3 "$training_process")" ] || fail "the host that is cut off goes on training"
finish
