# Helpers of the checks. The roots have no curl.
set -u

# A run takes minutes, so the checks go on after a failure.
failures=0
trap 'echo "FAILED: line $LINENO"; failures=$((failures + 1))' ERR

step() { echo "== $* ($SECONDS s)"; }

# Fails unless the output of the command has the text $1. The command itself may fail.
says() {
    local text=$1 said
    shift
    said=$("$@" 2>&1) || true
    [[ $said == *"$text"* ]] || { echo "FAILED: $*: lacks '$text' in: $said"; return 1; }
}

# Repeats the command until it succeeds, for ten minutes at most.
eventually() {
    local end=$((SECONDS + 600))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || { echo "FAILED: never: $*"; return 1; }
        sleep 1
    done
}

page() {
    exec 3<>/dev/tcp/127.0.0.1/3000
    printf 'GET / HTTP/1.0\r\nHost: 127.0.0.1:3000\r\n\r\n' >&3
    cat <&3
}
