#!/usr/bin/env bash
# run.sh RUN TALLY — the lines that launch/run makes of its words, told by an mpirun that only
# repeats what it was given.
set -u
run=${1:?say where launch/run is}
TALLY_PROGRAM=$(realpath "${2:?say where tally is}")
export TALLY_PROGRAM
two=127.0.0.2,127.0.0.3
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0
unset OPENBLAS_NUM_THREADS OMP_NUM_THREADS SLURM_NTASKS
cores=$(lscpu -p=CORE,SOCKET | grep -v '^#' | sort -u | wc -l)
allowed=$(nproc)
more=$((cores + 1))

# fake NAME WORDS: an mpirun of that make.
fake() {
    printf '#!/bin/sh\n[ "$1" = --version ] && { echo "%s"; exit; }\necho "$*"\n' "$2" >"$work/$1"
    chmod +x "$work/$1"
}
fake open "mpirun (Open MPI) 4.1.4"
fake hydra "HYDRA build details:"

# makes MPIRUN HAS LACKS WORDS...: the line holds HAS and does not hold LACKS.
makes() {
    local line has=$2 lacks=$3
    line=$(env -u SLURM_JOB_ID MPIEXEC="$work/$1" "$run" "${@:4}" 2>/dev/null)
    if [[ $line != *$has* || (-n $lacks && $line == *$lacks*) ]]; then
        echo "FAIL: launch/run ${*:4}: \"$line\" should hold \"$has\" and not \"$lacks\"" >&2
        failures=$((failures + 1))
    fi
}

makes open "-n $more" "" -n "$more" true
makes open "--oversubscribe --bind-to none" "--map-by" -n "$more" true
makes open "--oversubscribe" "core" -n "$more" --bind-to none true
makes open "--bind-to none" "--oversubscribe" -n 1 --bind-to none true
SLURM_NTASKS=77 makes open "-n 77 " "" true
makes open "--cpu-set 0" "--bind-to" -n 1 --cpu-set 0 true
makes open "--map-by node" "--oversubscribe" -n "$more" --map-by node true
makes open "--bind-to none *--hostfile h" "--oversubscribe" -n "$more" --hostfile h true
for mapping in socket ppr:1:numa node:PE=2; do makes open "$mapping" "--bind-to" -n 2 --map-by "$mapping" true; done
makes open "ConnectTimeout=20" "" -n 2 --host $two true
makes open "--host $two" "ConnectTimeout" -n 2 --host $two --mca plm_rsh_agent rsh true
makes open "true" "ConnectTimeout" -n 1 true
makes open "true a --bind-to b" "" -n 1 -- true a --bind-to b
fake five "mpirun (Open MPI) 5.0.7"
makes open "btl_tcp_if_include lo --mca oob_tcp_if_include lo *-x TALLY_INTERFACE=lo" "--interface" -n 1 --interface lo true
makes five "--prtemca prte_if_include 127.0.0.0/8" "oob_tcp" -n 1 --interface=127.0.0.0/8 true
TALLY_INTERFACE=lo makes hydra "-localhost 127.0.0.1 *-genv TALLY_INTERFACE lo" "" -n 1 true
makes open "-x TALLY_LINK=1gbit,5ms *true" "--link" -n 1 --link 1gbit,5ms true
makes open "" true -n 1 --link fast true
makes five "--output :raw" "" -n 1 true
makes five "--output tag" ":raw" -n 1 --output tag true
makes open "true" ":raw" -n 1 true
for refused in "absent0" "10.0.0.0/99" "lo --mca btl_tcp_if_exclude eth0"; do
    makes open "" true -n 1 --interface $refused true
done
makes hydra "-bind-to none" "--oversubscribe" -n "$more" true
makes hydra "-bind-to rr" "none" -n "$more" -bind-to rr true
makes hydra "-genv OMP_NUM_THREADS 1 " "-x" -n "$more" true
if ((cores == allowed)) && ! grep -qs '^[1-9]' /sys/fs/cgroup/{,cpu/}cpu.{max,cfs_quota_us}; then
    makes open "--bind-to core --map-by slot:PE=$cores" "" -n 1 true
    makes hydra "-bind-to core:$cores" "" -n 1 true
    makes open "-x OMP_NUM_THREADS=$cores *true" "OPENBLAS" -n 1 true
fi

# Where there is no /sys, as in a bare chroot.
HWLOC_SYNTHETIC=pu:2 makes open "--bind-to none" "core" -n 1 true

# The name of a command of Tally is that command, of the tally that called; anything else is a program.
makes open "$TALLY_PROGRAM train --data d" "" -n 1 train --data d
makes open "train" "OPENBLAS_NUM_THREADS" -n 1 train
makes open "train" "OMP_NUM_THREADS" -n 1 --host 127.0.0.2 train
OMP_NUM_THREADS=3 makes open "-x OMP_NUM_THREADS=3" "OPENBLAS_NUM_THREADS" -n 1 --host 127.0.0.2 train
OPENBLAS_NUM_THREADS=3 makes hydra "-genv OPENBLAS_NUM_THREADS 3" "" -n 1 train
OMP_NUM_THREADS=3 makes open "-x OMP_NUM_THREADS=2" "=3" -n 1 -x OMP_NUM_THREADS=2 train
makes open "$TALLY_PROGRAM eval" "" -n 1 tally eval
makes open " ./train a" "$TALLY_PROGRAM train" -n 1 ./train a
makes open " true train" "$TALLY_PROGRAM train" -n 1 true train
PATH=${TALLY_PROGRAM%/*}:$PATH makes open " $TALLY_PROGRAM train" "" -n 1 train
MPIEXEC=$work/open "$run" -n 2 2>&1 | grep -q "^tally launch: no program is given; see tally launch --help" || {
    echo "FAIL: called by tally, launch/run does not go by the name tally launch" >&2
    failures=$((failures + 1))
}

# Options keep their values, also where a value is the name of a program or the option is in no list.
for words in "--prtemca plm_base_verbose 0" "--pmixmca a true" "--with-ft true" "--output tag" "--display=map" \
    "--runtime-options a,b" "--tag-output" "--new-option value" "--new-flag --output tag" "-outfile-pattern out.%r" \
    "-genv A=1" "-genv A true" "-hosts localhost"; do
    # shellcheck disable=SC2086
    makes open "$words $TALLY_PROGRAM train --data d" "" -n 1 $words train --data d
done
makes open "--new-flag *--rank /on/another/host -n 3" "" -n 1 --new-flag /on/another/host -n 3
makes open "-n 1 *--new-flag *--rank true train" "$TALLY_PROGRAM train" --np=1 --new-flag true train
makes open "--map-by=node" "--bind-to core" -n 1 --map-by=node train
makes hydra "-hosts $two" "-bind-to" -n 1 -hosts $two train
makes open "-n 1" "--map-by" -n 1 --prtemca rmaps_default_mapping_policy package train
PRTE_MCA_rmaps_default_mapping_policy=package makes open "-n 1" "--bind-to" -n 1 train

# What the user has set for Open MPI wins, by a variable or in a parameter file.
mkdir -p "$work/home/.openmpi"
printf '%s\n' "mpi_yield_when_idle = 0" "plm_rsh_agent=rsh" " hwloc_base_binding_policy = socket" "# plm_rsh_args = a" \
    >"$work/home/.openmpi/mca-params.conf"
HOME=$work/home makes open "-n 1" "--bind-to" -n 1 true
HOME=$work/home makes open "--host $two" "ConnectTimeout" -n 2 --host $two true
PRTE_MCA_plm_ssh_args=-v makes open "--host $two" "ConnectTimeout" -n 2 --host $two true
yields() { MPIEXEC=$work/open "$run" -n "$more" true 2>&1 >/dev/null | grep -q OMPI_MCA_mpi_yield_when_idle=1; }
if ! HOME=$work yields || HOME=$work/home yields; then
    echo "FAIL: launch/run does not heed mpi_yield_when_idle of the user's parameter file" >&2
    failures=$((failures + 1))
fi

# A quota, as a container sees it.
if unshare -m true 2>/dev/null && grep -q '^0::' /proc/self/cgroup && ((cores > 1)); then
    mkdir "$work/groups"
    echo "50000 100000" >"$work/groups/cpu.max"
    # shellcheck disable=SC2016
    printf '#!/bin/bash\nexec unshare -m bash -c %q "$0" "$@"\n' \
        'mount --bind "${0%/*}/groups" /sys/fs/cgroup && exec "$RUN" "$@"' >"$work/rationed"
    chmod +x "$work/rationed"
    export RUN=$run
    run=$work/rationed
    makes open "-n 1 " "--map-by" true
    makes open "--oversubscribe --bind-to none" "" -n 2 true
    run=$RUN
fi

for words in "-n 0 true" "-n x true" "-n 2" "-n" "--mca a"; do
    # shellcheck disable=SC2086
    if MPIEXEC=$work/open "$run" $words >/dev/null 2>&1; then
        echo "FAIL: launch/run $words is no error" >&2
        failures=$((failures + 1))
    fi
done
fake unknown "Some MPI 1.0"
for make in hydra unknown; do
    said=$(MPIEXEC=$work/$make "$run" -n 2 --survive true 2>&1)
    [[ $? == 2 && $said == *"--survive: "*"use Open MPI" ]] || {
        echo "FAIL: --survive with the $make mpirun: $said" >&2
        failures=$((failures + 1))
    }
done

# recovers CODE COMMANDS: under recovery, mpirun runs these commands and returns 0; launch/run returns CODE.
recovers() {
    local said
    printf '#!/bin/sh\n[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }\n%s\nexit 0\n' "$2" >"$work/zero"
    chmod +x "$work/zero"
    said=$(MPIEXEC=$work/zero "$run" -n 2 --host $two "${3:---survive}" true 2>&1)
    [[ $? == "$1" && $said != *$'\n'*@tally-report* ]] || {
        echo "FAIL: expected code $1 after $2: $said" >&2
        failures=$((failures + 1))
    }
}
remote='TALLY_REPORT_FILE=/nowhere "$TALLY_PROGRAM" launch --rank'
killed="sh -c 'kill -9 \$\$'"
recovers 137 ":"
recovers 137 ":" --enable-recovery
recovers 137 "$remote $killed"
recovers 0 "$remote $killed; $remote true"
recovers 1 "\"\$TALLY_PROGRAM\" launch --rank true; $remote false"
recovers 127 "$remote no-such-program"
recovers 137 '"$TALLY_PROGRAM" cluster --help >/dev/null; [ ! -s "$TALLY_REPORT_FILE" ] || exit 1' # it is no rank
recovers 6 "echo @tally-report:x6 >&2"

MPIEXEC=$work/none "$run" -n 1 true 2>&1 | grep -q "was not found" || failures=$((failures + 1))

# explains WORDS TEXT [VARIABLE=VALUE]: an mpirun that says TEXT and fails, of hosts that the user names; the
# last line is launch/run's, its code the launcher's.
explains() {
    local said
    printf '#!/bin/sh\n[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }\nprintf "%%s\\n" "%s" >&2\nexit 213\n' "$2" >"$work/bad"
    chmod +x "$work/bad"
    said=$(env -u SLURM_JOB_ID ${3:-} MPIEXEC="$work/bad" "$run" -n 4 --host $two true 2>&1)
    if [[ $? != 213 || $(tail -n 1 <<<"$said") != "tally launch: "*"$1"* || $said != *"$2"* ]]; then
        echo "FAIL: \"$2\" is explained so: $said" >&2
        failures=$((failures + 1))
    fi
}

explains "the hosts offer fewer slots than -n 4" "There are not enough slots available in the system to satisfy the 4"
explains "host node9 cannot be reached: Connection timed out; try: ssh node9 true" \
    "ssh: connect to host node9 port 22: Connection timed out"
explains "host nod cannot be reached: its name does not resolve" \
    "ssh: Could not resolve hostname nod: Name or service not known"
explains "host b cannot be reached: ssh needs a password" "me@b: Permission denied (publickey,password)."
explains "ssh does not know the key of a host" "Host key verification failed."
explains "daemon did not start there" "ORTE was unable to reliably start one or more daemons."
explains "daemon did not start there" "bash: line 1: prted: command not found"
explains "true cannot be started on every host" "mpirun was unable to find the specified executable file, and therefore"
explains "true cannot be started on node7: install it at the same path" \
    $'mpirun was unable to launch the specified application as it could not access\nor execute an executable:\nNode: node7'
explains "the job has fewer tasks than -n 4: request more from Slurm (sbatch --ntasks=4)" \
    "There are not enough slots available in the system to satisfy the 4" SLURM_JOB_ID=1

# Open MPI does not quote the path of its daemon.
for prefix in "$work/Bob's env (2)" "$work/a \$b"; do
    install -D /dev/stdin "$prefix/bin/mpirun" <<'END'
#!/bin/sh
[ "$1" = --version ] && { echo "mpirun (Open MPI) 5.0.7"; exit; }
[ "$1" = daemon ] && { [ "$0" = "$PREFIX/bin/mpirun" ]; exit; }
$PRTE_MCA_plm_ssh_agent $PRTE_MCA_plm_ssh_args host "PREFIX=${0%/bin/*};export PREFIX;$0" daemon
END
    MPIEXEC=$prefix/bin/mpirun "$run" --host $two --remote-shell "sh -c 'eval \"\$*\"'" true 2>"$work/err" || {
        echo "FAIL: an MPI in $prefix: $(<"$work/err")" >&2
        failures=$((failures + 1))
    }
done

# A signal reaches the launcher, and its code comes back.
cat >"$work/waits" <<'END'
#!/bin/bash
[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }
trap 'exit 75' USR1
echo ready >&2
while :; do sleep 0.1; done
END
chmod +x "$work/waits"
: >"$work/err"
MPIEXEC=$work/waits "$run" --host $two true 2>"$work/err" &
for ((i = 0; i < 2400; i++)); do
    ! grep -q ready "$work/err" || break
    sleep 0.05
done
kill -USR1 $!
wait $!
code=$?
((code == 75)) || {
    echo "FAIL: USR1 to launch/run ends it with $code, not with its launcher's 75" >&2
    failures=$((failures + 1))
}

# Ctrl-C, which the terminal sends to all in the group, reaches it once: of a second one mpirun
# leaves at once, without its ranks.
cat >"$work/counts" <<'END'
#!/bin/bash
[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }
count=0
trap 'count=$((count + 1))' INT
echo ready >&2
for ((i = 0; i < 1200 && count == 0; i++)); do sleep 0.1; done
sleep 0.5
exit $((70 + count))
END
chmod +x "$work/counts"
: >"$work/err" # or the last case's "ready" sends the signal before the launcher runs
set -m
MPIEXEC=$work/counts "$run" --host $two true 2>"$work/err" &
set +m
for ((i = 0; i < 2400; i++)); do
    ! grep -q ready "$work/err" || break
    sleep 0.05
done
kill -INT -- -$!
wait $!
code=$?
((code == 71)) || {
    echo "FAIL: of Ctrl-C launch/run's launcher gets $((code - 70)): $(cat "$work/err")" >&2
    failures=$((failures + 1))
}

# mpirun may wait for a lost host long after the ranks have ended.
cat >"$work/stays" <<'END'
#!/bin/bash
[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }
trap '' TERM
echo @tally-report:a6 >&2
sleep 50
END
chmod +x "$work/stays"
said=$(LAUNCH_GRACE=1 MPIEXEC=$work/stays timeout 30 "$run" --host $two true 2>&1)
code=$?
[[ $code == 6 && $said == *"mpirun is still waiting for a lost host"* ]] || {
    echo "FAIL: of an mpirun that stays: $code, $said" >&2
    failures=$((failures + 1))
}
sed -i 's/echo @tally-report:a6/printf "@tally-report:%s\\n" r0 e0/' "$work/stays"
said=$(LAUNCH_GRACE=1 MPIEXEC=$work/stays timeout 30 "$run" --host $two --survive train --strategy async 2>&1)
code=$?
[[ $code == 0 && $said == *"mpirun is still waiting for a lost host"* ]] || {
    echo "FAIL: of an mpirun that stays after a finished run: $code, $said" >&2
    failures=$((failures + 1))
}
exit $((failures > 0))
