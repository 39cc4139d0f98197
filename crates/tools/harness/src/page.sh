# Stands before the commands of a page when the test `manual` runs them. `althing` does what it does for a
# reader, but for three things. A command that waits for Ctrl-C runs in the background. A shipped package and
# the model come from target/, where the test suite has put them. Questions get the page's answers, else yes.

set -e
running=
answers=
# A page may have ended its nodes itself.
trap 'kill $running 2>/dev/null || true; wait' EXIT

althing() {
    case " $* " in
    *" packages install "*) deploy "$@" ;;
    *" packages build "*) copy_built "$@" ;;
    *" models install "*) timeout 300 althing models install "$3" --from "$HOME/target/models/$3" ;;
    *" extension install receipts "* | *" extension install photos "* | *" extension install vault "*)
        package="$HOME/target/extensions/$3.wasm"
        shift 3
        answered extension install "$package" "$@"
        ;;
    *" extension install "* | *" extension grant "* | " deploy "*) answered "$@" ;;
    *" job install photo-thumbnails ") timeout 300 althing job install "$HOME/target/tasks/$3.wasm" ;;
    *" up --data "*" --board simulated "*) with_interpreter "$@" ;;
    *" init --data "*" --board simulated "*) with_sensor "$@" ;;
    # Here `worker` names a role, not the command.
    *" role "* | *" --role "*) timeout 300 althing "$@" ;;
    *" worker "* | *" job watch ") in_background althing "$@" ;;
    # No key changes while it runs, so it prints earlier changes.
    *" kv watch "*) in_background althing "$@" --from 1 ;;
    *" up "* | *" join "* | *" observe "* | *" --follow "* | *" --watch "*) in_background althing "$@" ;;
    # The first page that builds Rust compiles all the SDK's dependencies, beside other tests.
    " build "* | " test "*) timeout 800 althing "$@" ;;
    *) timeout 300 althing "$@" ;;
    esac
}

deploy() {
    shift 2
    for program; do
        command althing deploy "target/guests/$program.wasm"
    done
}

# Starts a node with the interpreter for Python, and without plugins.
with_interpreter() {
    command althing init --data "$3" >/dev/null
    give_interpreter "$3"
    in_background althing "$@"
}

# Makes a realm whose node has the plugin of one sensor.
with_sensor() {
    command althing "$@"
    give_interpreter "$3"
    cp "$HOME/target/plugin-sources/dht22.py" "$3/plugins/"
}

# Gives a data directory the interpreter for Python, and marks the shipped plugins as installed, so that none is built.
give_interpreter() {
    mkdir -p "$1/plugins/interpreters"
    ln -s "$HOME/target/plugins/python.wasm" "$1/plugins/interpreters/"
    ls "$HOME/target/plugin-sources/" | sed 's/\.py$//' >"$1/plugins/installed-once"
}

copy_built() {
    shift 2
    for transform; do
        cp "target/transforms/$transform.wasm" .
    done
}

answered() {
    if [ "$answers" ]; then printf '%s\n' $answers; else yes; fi | timeout 300 althing "$@"
}

# Repeats the function `attempt` until its output contains a text.
soon() {
    deadline=$(($(date +%s) + 600))
    until out=$(attempt 2>&1) && has "$out" "$1" >/dev/null; do
        [ "$(date +%s)" -lt $deadline ] || break
        sleep 0.5
    done
    has "$out" "$1"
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

# The mail server of a page runs in another terminal.
sh() {
    case "$1" in
    docs/examples/dovecot.sh) in_background sh "$@" ;;
    *) command sh "$@" ;;
    esac
}

# So does the stand-in for a phone.
node() {
    case "$1" in
    docs/examples/phone.mjs) in_background node "$@" ;;
    *) command node "$@" ;;
    esac
}

# An answer that is an error fails the page.
curl() {
    case " $*" in
    *" -sN "*) in_background curl --fail-with-body "$@" ;;
    *) command curl --fail-with-body "$@" ;;
    esac
}

althing up --listen 127.0.0.1:3000
set -v
