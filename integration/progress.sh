#!/bin/sh
# Runs a command, and prints a line every 20 s until it ends. go test is silent while it compiles, and holds
# back each result until those of the earlier packages are in.
(
	trap 'kill $! 2>/dev/null; exit' TERM
	seconds=0
	while sleep 20 >/dev/null 2>&1 & wait $! && kill -0 $$ 2>/dev/null; do
		echo "still compiling or testing, after $((seconds += 20)) s"
	done
) &
trap 'kill $!' EXIT
trap 'exit 130' INT TERM
"$@"
