# Stands before the commands of a page when the test `manual` runs them. `althing` does what it does for a
# reader, but for two things: a command that waits for Ctrl-C runs in the background, and a sample program
# or transform comes from target/, where the test suite has built it.

set -e
running=
trap 'kill $running 2>/dev/null; wait' EXIT

althing() {
    case " $* " in
    *" packages install "*) deploy "$@" ;;
    *" packages build "*) copy_built "$@" ;;
    # No key changes while it runs, so it prints earlier changes.
    *" kv watch "*) in_background althing "$@" --from 1 ;;
    *" up "* | *" join "* | *" observe "* | *" --follow "* | *" --watch "*) in_background althing "$@" ;;
    *) timeout 300 althing "$@" ;;
    esac
}

deploy() {
    shift 2
    for program; do
        command althing deploy "target/guests/$program.wasm"
    done
}

copy_built() {
    shift 2
    for transform; do
        cp "target/transforms/$transform.wasm" .
    done
}

# The page goes on once the command has printed something, as a node does when it is ready. A command that
# has ended by then is wrong.
in_background() {
    printed=$(mktemp)
    command "$@" >"$printed" &
    running="$! $running"
    until [ -s "$printed" ]; do
        kill -0 $!
        sleep 0.1
    done
    sleep 0.1
    kill -0 $!
}

# Ends the command that was started last in the background, as Ctrl-C does in a terminal.
press_ctrl_c() {
    kill "${running%% *}"
    wait "${running%% *}"
    running=${running#* }
}

# Whether the output of a command contains a text.
has() {
    printf '%s\n' "$1"
    case "$1" in
    *"$2"*) ;;
    *) return 1 ;;
    esac
}

# An answer that is an error fails the page. Where curl is not installed, its commands are left out.
curl=$(command -v curl || :)
curl() {
    case "$curl $*" in
    " "*) ;;
    *" -sN "*) in_background curl --fail-with-body "$@" ;;
    *) command curl --fail-with-body "$@" ;;
    esac
}

althing up --listen 127.0.0.1:3000
set -v
