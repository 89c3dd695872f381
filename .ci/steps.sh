# shellcheck shell=bash
# The step runner of .ci/quick, .ci/run and .ci/full. A script declares each step with `step NAME DESCRIPTION`, defines the
# function `step_NAME`, and ends with `run_steps "$@"`.
#
# Usage: SCRIPT [--list | --restart] [STEP...]
# A step that prints "skipped: " has left something out, so the script then does not end in "all green".
set -euo pipefail
# Checks simulate every run, and leave the cache of whoever starts them alone.
export LIGHTCONE_CACHE=off
exec </dev/null
script=".ci/$(basename "$0")"
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export CARGO_TERM_COLOR=never
target="$(realpath -m "${CARGO_TARGET_DIR:-target}")"
# Whether steps that have passed on the same sources are not repeated.
resumes=false
# The exit code if nothing failed but something was skipped.
exit_code_of_skips=0
# Steps that keep only one core busy. From the first of them on, they run one after another beside the remaining steps.
in_background=()

if [ -z "${LIGHTCONE_DATA:-}" ] && [ -d ../shared/blocks ]; then LIGHTCONE_DATA="$(cd ../shared && pwd -P)"; fi
if [ -n "${LIGHTCONE_DATA:-}" ]; then export LIGHTCONE_DATA; fi

names=()
declare -A descriptions
step() {
  names+=("$1")
  descriptions[$1]="$2"
}

skip() { # REASON: ends the step
  echo "skipped: $1"
  exit 0
}

needs() { # PROGRAM...: skips the step if one is missing
  for program in "$@"; do command -v "$program" >/dev/null || skip "$program is not installed"; done
}

install_if_root() { # PACKAGE CHECK...: installs a package of Debian unless the check finds it
  if ! "${@:2}" >/dev/null && [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null; then
    (apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$1") \
      >"$scratch/apt.log" 2>&1 || tail -n 5 "$scratch/apt.log"
  fi
}

# The GUI's tests draw with Mesa's software renderer where there is no graphics card.
install_renderer() { install_if_root mesa-vulkan-drivers compgen -G '/usr/share/vulkan/icd.d/*.json'; }

# Always the whole workspace: naming a package changes the features of dependencies, and builds them again.
tests() { cargo test --workspace --profile checked --no-fail-fast "$@"; }

# A hash of everything that a step's result depends on; empty outside a git checkout.
sources_hash() {
  git rev-parse --git-dir >/dev/null 2>&1 || return 0
  {
    echo "${LIGHTCONE_DATA:-}"
    rustc --version
    git ls-files -z --cached --others --exclude-standard | xargs -0 sha256sum 2>&1 || true
  } | sha256sum | cut -c1-16
}

list_steps() {
  for name in "${names[@]}"; do printf '%-12s %s\n' "$name" "${descriptions[$name]}"; done
}

is_among() { [[ " ${*:2} " == *" $1 "* ]]; } # NAME NAMES...

# Runs a step, and leaves its log, its time, its CPU time and its result in files. The subshell counts only its own children.
run_step() (
  local name="$1" from=$SECONDS status result
  printf '\n== %s: %s\n' "$name" "${descriptions[$name]}"
  scratch="$(mktemp -d)"
  trap 'rm -rf "$scratch"' EXIT
  # Not in a condition, where bash would ignore `set -e` inside the step.
  set +e
  (set -e; "step_${name//-/_}") 2>&1 | tee "$logs/$name.log"
  status=${PIPESTATUS[0]}
  set -e
  times >"$scratch/times"
  tr , . <"$scratch/times" | awk -F '[ms ]+' 'NR == 2 { printf "%d\n", 60 * ($1 + $3) + $2 + $4 }' >"$logs/$name.cpu"
  if [ "$status" -ne 0 ]; then
    result="FAILED; see $logs/$name.log"
  elif grep -q 'skipped: ' "$logs/$name.log"; then
    result="$(grep -m 1 -o 'skipped: .*' "$logs/$name.log" | sed -n 1p)"
  else
    result=passed
    echo "$hash" >"$logs/$name.passed"
  fi
  printf '== %s took %d s\n' "$name" $((SECONDS - from))
  echo "$((SECONDS - from)) $result" >"$logs/$name.result"
)

run_steps() {
  local chosen=() due=() aside=() failed=() skipped=() summary="" hash="" restart=false total_cpu_s=0
  local lane="" name took_s cpu_s result
  for name in "$@"; do
    case "$name" in
      --list) list_steps; return ;;
      --restart) restart=true ;;
      *) [ -n "${descriptions[$name]:-}" ] || { echo "$script: there is no step \`$name\`; --list names them" >&2; exit 2; }
        chosen+=("$name") ;;
    esac
  done
  # A step that is named is wanted again.
  if [ ${#chosen[@]} -gt 0 ]; then restart=true; else chosen=("${names[@]}"); fi
  if $resumes; then hash="$(sources_hash)"; fi
  local logs="$target/ci/${script#.ci/}"
  mkdir -p "$logs"
  # A shell without job control keeps Ctrl-C from what runs in the background.
  trap '[ -z "$lane" ] || kill -- "-$lane" 2>/dev/null; exit 130' INT TERM

  for name in "${chosen[@]}"; do
    if ! $restart && [ -n "$hash" ] && [ "$(cat "$logs/$name.passed" 2>/dev/null)" = "$hash" ] && [ -s "$logs/$name.cpu" ]; then
      echo "0 passed earlier on the same sources" >"$logs/$name.result"
      continue
    fi
    rm -f "$logs/$name".{passed,result}
    due+=("$name")
    if is_among "$name" "${in_background[@]}"; then aside+=("$name"); fi
  done
  if [ ${#aside[@]} -eq ${#due[@]} ]; then aside=(); fi

  for name in "${due[@]}"; do
    if ! is_among "$name" "${aside[@]}"; then
      run_step "$name"
    elif [ -z "$lane" ]; then
      set -m
      (for name in "${aside[@]}"; do run_step "$name"; done) >"$logs/background.log" 2>&1 &
      lane=$!
      set +m
    fi
  done
  if [ -n "$lane" ]; then
    wait "$lane"
    cat "$logs/background.log"
  fi

  for name in "${chosen[@]}"; do
    read -r took_s result <"$logs/$name.result"
    cpu_s="$(cat "$logs/$name.cpu")"
    total_cpu_s=$((total_cpu_s + cpu_s))
    case "$result" in
      FAILED*) failed+=("$name") ;;
      skipped*) skipped+=("$name") ;;
    esac
    summary+="$(printf '%-13s %6d s %6d s of CPU time  %s' "$name" "$took_s" "$cpu_s" "$result")"$'\n'
  done

  printf '\n%s%-13s %8s %6d s of CPU time\n\n' "$summary" total '' "$total_cpu_s"
  if [ ${#failed[@]} -gt 0 ]; then
    echo "$script: FAILED after $SECONDS s: ${failed[*]}"
    exit 1
  elif [ ${#skipped[@]} -gt 0 ]; then
    echo "$script: INCOMPLETE after $SECONDS s. Nothing failed, but these steps left checks out: ${skipped[*]}"
    exit "$exit_code_of_skips"
  elif [ "$(printf '%s\n' "${chosen[@]}" | sort -u | wc -l)" -lt ${#names[@]} ]; then
    echo "$script: the chosen steps passed in $SECONDS s"
  else
    echo "$script: all green in $SECONDS s"
  fi
}
