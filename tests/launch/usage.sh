#!/usr/bin/env bash
# tally launch explains a misplaced or misspelled word, and the job scripts follow their arguments.

# shellcheck disable=SC2016
examples=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../launch/examples")
# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"
cd "$work" || exit 1
mkdir bin
install /dev/stdin bin/mpirun <<'END'
#!/bin/sh
case $1 in
--version) echo "mpirun (Open MPI) 4.1.4" ;;
--allow-run-as-root | -n | --quiet | --site-option) echo "started $*" >&2 ;;
*) echo "mpirun: Error: unknown option \"$1\"" >&2 && exit 1 ;;
esac
END
export MPIEXEC=$work/bin/mpirun
: >script.sh
install /dev/null script.py
printf '%s\n' "steps = 1" >run.ini

while IFS='|' read -r code words message; do
    # shellcheck disable=SC2086
    expect "$code" "$message" "$TALLY" launch -n 1 $words </dev/null
done <<'END'
2|--strategy vote train|--strategy is an option of the command, and goes after train
2|--output=runs/a train|--output is an option of the command
2|--elastic --balance train|--balance is an option of the command
2|--elastc train|did you mean --elastic?
2|--hostfle hosts train|did you mean --hostfile?
2|--nproc-per-node 2 train|-n RANKS
2|--frobnicate train|neither tally launch nor mpirun has the option --frobnicate
2|train --steps 1 --elastic|--elastic is an option of tally launch, and goes before train
2|train run.ini -n 2|-n is an option of tally launch
2|train run.ini --stepz 1|^tally launch: .*did you mean --steps?
2|train --strategy ps|^tally launch: .*--strategy async
2|train --hosts 4|^tally launch: .*--hosts simulates hosts
2|trian|did you mean train?
2|tally trian|did you mean train?
2|4 train|did you mean -n 4?
2|script.py|write: python3 script.py
2|./script.sh|chmod +x
2|run.ini|write: train run.ini
0|--host 127.0.0.2 trian|WARNING: .*did you mean train?
0|--quiet --site-option 3 true|^started .*--quiet --site-option 3
0|train --output -n|^started
END

# Without a launcher, nothing tells its options from those of train.
mkdir plain && ln -s /usr/bin/env plain/
expect 0 "WARNING: .*--quiet is an option" env MPIEXEC= PATH="$work/plain" "$TALLY" launch -n 1 --quiet help

# A program may be only on the hosts of an elastic job.  This one finds no host, and ends.
expect 6 "WARNING: .*no command or program elsewhere" \
    "$TALLY" launch --elastic --host-discovery-script /bin/true --host-wait 0.1 elsewhere

# A stop must not wait for reports that srun's options hide.
install /dev/stdin srun <<'END'
#!/bin/sh
[ "$1" = --version ] && exec echo slurm 23.11.4
echo "reports $TALLY_REPORT_EVENTS" >&2
END
for option in "-o log" --export=NONE; do
    # shellcheck disable=SC2086
    expect 0 "^reports ___" env MPIEXEC="$work/srun" "$TALLY" launch -n 1 $option train
done

expect 0 "has 2 nodes.*tally launch train" env SLURM_JOB_NUM_NODES=2 "$TALLY" train run.ini -o short
[ -f short/manifest.json ] || fail "-o names no run folder"

# follows WORDS ARGUMENTS...: each script gives train these words.
ln -s /bin/echo bin/srun
ln -sf /bin/echo bin/mpirun
follows() {
    local script found
    for script in "$examples"/*.sbatch; do
        found=$(PATH=$work/bin:$PATH TALLY=echo SLURM_JOB_ID=7 SLURM_NTASKS=1 SLURM_CPUS_PER_TASK=1 bash "$script" "${@:2}")
        [[ $found == *" train $1" ]] || fail "${script##*/} ${*:2}: $found"
    done
}

printf '%s\n' "output = mine ; a comment" >named.ini
follows "run.ini --threads 3 --output runs/7" run.ini --threads 3
follows "named.ini" named.ini
follows "--output=mine run.ini" --output=mine run.ini
follows "-o mine" -o mine
follows "--resume mine" --resume mine

# After a requeue, a run that branched from another goes on in its own folder.
mkdir new && : >new/manifest.json
found=$(PATH=$work/bin:$PATH TALLY=echo SLURM_CPUS_PER_TASK=1 bash "$examples/train.sbatch" --output new --resume old)
[[ $found == *" --resume new" ]] || fail "a requeued branch: $found"
finish
