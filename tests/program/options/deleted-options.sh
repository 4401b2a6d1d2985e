#!/usr/bin/env bash
# A command or run file that names a deleted option is told to remove it, and a stored run that has one resumes.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
compat=$(realpath "$(dirname "$0")/../../compat")
cd "$work" || exit 1

job=(train --data digits --model mlp:hidden=8 --steps 2 --threads 1)
while read -r option spec key value; do
    words="has no option $key; it was deleted, so remove it"
    printf 'comm = sim:ranks=3\n%s = %s,%s=%s\n' "$option" "$spec" "$key" "$value" | tac | sort -u -k 1,1 >old.ini
    expect 2 "deleted options, so remove them: $key .line" "$TALLY" "${job[@]}" old.ini
    expect 2 "$words" "$TALLY" "${job[@]}" --comm sim:ranks=3 "--$option" "$spec" "--$option.$key" "$value"
done <<'END'
comm sim:ranks=3 overheads 0
comm sim:ranks=3 congestion 1
comm hosted:ranks=3 guard true
comm hosted:ranks=3 patience 5
attack straggler:ranks=1 rows 1
attack label_flip:ranks=1 rows 0
trainer admm:method=pdadmm uneven true
exchange gather:form=all table whole
END
printf 'comm = sim:ranks=3,congestion=1,overheads=1\nlr = 0.1\ntrainer = admm:uneven=true,groups=0\n' >old.ini
expect 2 "remove them: overheads .line 1., congestion .line 1., uneven .line 3.$" "$TALLY" "${job[@]}" old.ini
expect 2 "remove it" "$TALLY" predict run new.csv --omit-node
expect 2 "remove it" "$TALLY" bench predict --own-links

# This value says what the simulator does anyway.
expect 0 "warning: .*overheads=1 .*remove it" "$TALLY" "${job[@]}" --comm sim:ranks=2,overheads=1
echo "comm = sim:ranks=2,overheads=1" >old.ini
expect 0 "warning: .*overheads=1 .*remove it" "$TALLY" "${job[@]}" old.ini

# The keys are in the options, and in the flags as parts of a spec and by themselves.
cp -r --no-preserve=mode "$compat/11/runs/modeled-overheads" run
python3 - <<'PYTHON'
import json, pathlib
path = pathlib.Path("run/manifest.json")
manifest = json.loads(path.read_text())
del manifest["manifest"]  # format 1 needs no checksum
manifest["options"]["attack"] = "straggler:ranks=1,seconds=0,rows=0"
manifest["flags"] |= {"attack": "straggler:rows=0,ranks=1", "attack.seconds": "0", "comm.congestion": "1"}
path.write_text(json.dumps({**manifest, "format": "tally run 1"}))
PYTHON
"$TALLY" train --resume run --comm sim:ranks=3 --steps 24 --quiet 2>err >out || fail "the stored run: $(<err)"
grep -q '"straggler:ranks=1"' run/manifest.json || fail "the stored flag has lost its other key"
grep -E 'overheads|congestion|rows=|sum_order|dataset_objective' run/manifest.json err && fail "deleted keys remain"
finish
