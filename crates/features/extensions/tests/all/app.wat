;; An app without `start`. The tests fill in the steps of its handler.
(component
  (import "althing:extension/host@1.0.0" (instance $host
    (type $levels (enum "debug" "info" "warn" "error"))
    (export "level" (type $level (eq $levels)))
    (export "log" (func (param "level" $level) (param "msg" string)))
    (export "call" (func (param "method" string) (param "realm" (option string)) (param "payload" string)
      (result (result string (error string)))))))

  (core module $heap
    (memory (export "memory") 2)
    (global $next (mut i32) (i32.const 0))
    (func (export "realloc") (param i32 i32 i32 i32) (result i32)
      (global.set $next (i32.add (global.get $next) (i32.const 2048)))
      (global.get $next)))
  (core instance $heap (instantiate $heap))
  (alias core export $heap "memory" (core memory $memory))
  (alias core export $heap "realloc" (core func $realloc))
  (core func $log (canon lower (func $host "log") (memory $memory)))
  (core func $call (canon lower (func $host "call") (memory $memory) (realloc $realloc)))

  (core module $code
    (import "heap" "memory" (memory 2))
    (import "host" "log" (func $log (param i32 i32 i32)))
    (import "host" "call" (func $call (param i32 i32 i32 i32 i32 i32 i32 i32)))
    ;; The response is at address 0, with status 200.
    (data (i32.const 4) "\c8")
    (data (i32.const 64) "action:kv.put.v1")
    (data (i32.const 128) "{\"key\":\"/shop/a\",\"value\":\"1\"}")
    (data (i32.const 512) "action:events.publish.v1")
    (data (i32.const 576) "{\"topic\":\"bell\",\"payload\":\"rang\"}")
    (data (i32.const 640) "query:extension.logs.v1")
    (data (i32.const 704) "{\"name\":\"shop\"}")
    (func (export "on-request") (param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)
      (;STEPS;)
      (i32.store (i32.const 16) (local.get 0))
      (i32.store (i32.const 20) (local.get 1))
      (i32.const 0))
    (func (export "on-event") (param i32 i32 i32 i32) (result i32)
      (call $log (i32.const 1) (local.get 2) (local.get 3))
      (i32.const 32)))
  (core instance $guest (instantiate $code
    (with "heap" (instance $heap))
    (with "host" (instance (export "log" (func $log)) (export "call" (func $call))))))

  (type $header (record (field "name" string) (field "value" string)))
  (type $request (record (field "method" string) (field "target" string)
    (field "headers" (list $header)) (field "body" (list u8))))
  (type $response (record (field "status" u16) (field "headers" (list $header)) (field "body" (list u8))))
  (func $on-request (param "config" string) (param "request" $request) (result (result $response (error string)))
    (canon lift (core func $guest "on-request") (memory $memory) (realloc $realloc)))
  (instance $requests
    (export "header" (type $header))
    (export "request" (type $request))
    (export "response" (type $response))
    (export "on-request" (func $on-request)))
  (export "althing:extension/requests@1.0.0" (instance $requests))

  (type $progress (enum "done" "more"))
  (func $on-event (param "topic" string) (param "payload" string) (result (result $progress (error string)))
    (canon lift (core func $guest "on-event") (memory $memory) (realloc $realloc)))
  (instance $events (export "progress" (type $progress)) (export "on-event" (func $on-event)))
  (export "althing:extension/events@1.0.0" (instance $events)))
