#!/usr/bin/env bash
# tally launch --sync copies a plug-in and the modules beside it that it imports.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
/usr/bin/python3 -c "import numpy" || skip "needs python3-numpy: launch/setup --test"
create_desk
install -sD "$TALLY" $home/venv/bin/tally
install -D "$source/tests/parallel/plugin/restated.py" $home/methods/restated.py
echo "from restated import compressors" >$home/methods/own.py
chown -R 4001 $home
for host in a b; do create_host $host; done
training=(--data digits --model mlp:hidden=8 --threads 1 --recipe manual --precision float --schedule constant)
hosts=(--host "a,b" -n 2 --mca mpi_yield_when_idle 1)

launch 0 "${hosts[@]}" train --plugin=$home/methods/own.py --compression my_topk "${training[@]}" --steps 4 --output run
launch 2 "${hosts[@]}" train --resume run --steps 8
said 1 "started with --plugin $home/methods/own.py"
launch 0 "${hosts[@]}" --elastic train --resume run --plugin ../methods/own.py --steps 8 --json
same_weights --compression topk "${training[@]}" --steps 8 --ranks 2
bench=(bench exchange --plugin ../methods/own.py --exchange gather --compression my_topk --sizes 4KiB --repeats 1)
launch 0 "${hosts[@]}" "${bench[@]}"
hide b /usr/bin/python3
launch 10 "${hosts[@]}" "${bench[@]}"
said 1 "the plug-in needs Python with NumPy"
finish
