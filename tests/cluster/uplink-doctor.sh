#!/usr/bin/env bash
# Over TCP, tally doctor warns of an oversubscribed uplink, but not of one switch, one slow path or busy cores.
# shellcheck source=switches-lib.sh
. "$(dirname "$0")/switches-lib.sh"

# warns COUNT HOSTS LINKS...
warns() {
    cluster with "${@:2}" "$TALLY" doctor >"$work/out" 2>&1
    grep "^[a-z]*  *links " "$work/out" || fail "${*:2}: $(<"$work/out")"
    [ "$(grep -c "^warning .* uplink is oversubscribed" "$work/out")" = "$1" ] || fail "${*:2}: expected $1 warnings"
}

warns 1 8 10mbit --racks 4,10mbit --queue 1MiB
warns 0 4 20mbit --queue 32KiB
warns 0 4 20mbit --between 2 4 --rate 4mbit
warns 0 6 none
finish
