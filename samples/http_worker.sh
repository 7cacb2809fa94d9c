#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: http_worker.sh WORKFLOW_URL TYPE COMMAND...   The command reads a task and prints its result, as JSON.
set -euo pipefail
url=$1 type=$2 command=("${@:3}") worker=$SRANDOM$SRANDOM number=0 finished='' connected=0 stopping=0
trap 'stopping=1' INT TERM
curl() { command curl -sS -K "${QUORATE_CURL_CONF:-/dev/null}" -m 10 -w '%{http_code}' "$@"; }
may_retry() { (($? != 60 && connected && !stopping)) && kill -0 $$; } # 60: bad certificate; $$: the main process
call() { # Repeats a request through an outage. The first claim is not repeated, so wrong settings end the worker.
  until out=$(curl "$url/$1" "${@:2}") && [[ $out != *@(429|5??) ]] || ! may_retry; do sleep 1; done
  if [[ $out == *2?? ]]; then out=${out%???}; else echo "${out%???}" >&2 && false; fi
}
claim() {
  call claim --json "{\"type\":\"$type\",\"worker\":\"$worker\",\"number\":$((++number)),\"finished\":[$finished],$1}"
  finished='' connected=1
}
report() { call tasks --json "{\"task\":\"$token\",$1}"; }
perform() {
  if [[ $state == *'"cancelled":true'* ]]; then report '"failure":"cancelled"' && return; fi
  result=$(jq -c .body <<<"$task" | "${command[@]}") && report "\"result\":${result:-null}" && return
  report '"failure":"the command has failed"'
}
until ((stopping)); do
  claim '"slots":1'
  if ! task=$(jq -ce '.tasks[0]' <<<"$out"); then
    call "wait?type=$type&worker=$worker&timeout_ms=$(jq '[.renew_ms, 60000] | min' <<<"$out")" -m 70 &
    wait $! || { ((stopping)) && kill $!; }
    continue
  fi
  token=$(jq -r .task <<<"$task") id=$(jq .claim <<<"$task")
  call tasks --url-query "task=$token"
  state=$(jq -c 'select((.abandoned or .running) | not)' <<<"$out")
  [[ -z $state ]] || while read -rt 1 || (($? > 128)); do # once a second, until the task is reported
    [[ $state != *'"heartbeat_timeout_ms"'* ]] || report '"heartbeat":{}'
    claim "\"running\":[$id]"
  done < <(perform)
  finished=$id
done
claim '"leave":true'
