# Functions for the board's shell. They count the resident memory of the node and its children, in KiB.

# The sum of the lines $1 in the status of the unit's processes.
resident() {
    local pid name kib rest
    sum=0
    for pid in $(</sys/fs/cgroup/system.slice/althing.service/cgroup.procs); do
        while read -r name kib rest; do
            if [ "$name" = "$1:" ]; then sum=$((sum + kib)); fi
        done <"/proc/$pid/status"
    done 2>/dev/null
}

# Keeps the largest sum in /run/peak. A child may end between two looks, so each look adds the peaks, not the present.
watch_memory() {
    echo 0 >/run/peak
    while sleep 0.5; do
        resident VmHWM
        if ((sum > $(</run/peak))); then echo "$sum" >/run/peak; fi
    done
}

# Prints the figures under the title $1, and begins a new peak.
report_memory() {
    resident RssAnon
    local heap=$sum
    resident VmRSS
    echo "MEMORY $1: peak $(($(</run/peak) / 1024)) MiB, now $((sum / 1024)) MiB, of which $((heap / 1024)) are heap"
    echo 5 >"/proc/$(systemctl show althing --value -p MainPID)/clear_refs"
    echo 0 >/run/peak
}
