#!/bin/sh
# Prints the millicores that Docker and Outrider use in the next $1 seconds, with all health checks: those end as
# children of containerd's shims. Run it on a Linux host on which only the containers to be measured run.
set -eu
seconds=${1:-120}
shims=$(pgrep -d, containerd-shim)
docker=$(pgrep 'dockerd|containerd')
outrider=$(pgrep -P "$shims" outrider)

# used prints the milliseconds of CPU time of the processes $1, and of their children that have ended.
used() {
	for pid in $1; do cat "/proc/$pid/stat"; done |
		awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 + $16 + $17 } END { printf "%d", ticks * 1000 / hz }'
}

all=$(used "$docker $outrider") own=$(used "$outrider")
sleep "$seconds"
all=$(($(used "$docker $outrider") - all)) own=$(($(used "$outrider") - own))
awk "BEGIN { printf \"%.1f millicores, of which Outrider's running processes take %.1f\n\", $all / $seconds, $own / $seconds }"
