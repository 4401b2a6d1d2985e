#!/usr/bin/env bash
# The rows of api/interfaces/link_bytes.py that need real ranks.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/../interop/python-lib.sh"

use_pytorch_2
use_package
cluster=$root/launch/cluster
export TALLY_LINK=100mbit,2us CLUSTER=b$$ CLUSTER_OWNER=$$ CLUSTER_SLOTS=4
unset GLOO_SOCKET_IFNAME

mpirun --version 2>/dev/null | grep -q "Open MPI" || skip "launch/cluster needs Open MPI's mpirun"
why=$("$cluster" can 2>&1) || skip "$why"
trap '"$cluster" down; rm -rf "$work"' EXIT
"$cluster" up 4 || fail "no cluster"
cd "$work" && python3 -B "$root/tests/api/interfaces/link_bytes.py" "$cluster" "$python" || fail "see the table"
finish
