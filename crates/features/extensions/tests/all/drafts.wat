;; An app of the newer drafts. Its status is 200, plus 1 if a counter goes below zero, 2 if a swap fails after that
;; change, and 4 if the next one succeeds. It also logs a line.
(component
  (import "wasi:keyvalue/store@0.2.0-draft2" (instance $store
    (export "bucket" (type $bucket (sub resource)))
    (type $cases (variant (case "no-such-store") (case "access-denied") (case "other" string)))
    (export "error" (type $error (eq $cases)))
    (export "open" (func (param "identifier" string) (result (result (own $bucket) (error $error)))))))
  (alias export $store "bucket" (type $store-bucket))
  (alias export $store "error" (type $store-error))
  (import "wasi:keyvalue/atomics@0.2.0-draft2" (instance $atomics
    (export "bucket" (type $bucket (eq $store-bucket)))
    (export "error" (type $error (eq $store-error)))
    (export "cas" (type $cas (sub resource)))
    (type $cases (variant (case "store-error" $error) (case "cas-failed" (own $cas))))
    (export "cas-error" (type $cas-error (eq $cases)))
    (export "[static]cas.new" (func (param "bucket" (borrow $bucket)) (param "key" string)
      (result (result (own $cas) (error $error)))))
    (export "increment" (func (param "bucket" (borrow $bucket)) (param "key" string) (param "delta" s64)
      (result (result s64 (error $error)))))
    (export "swap" (func (param "cas" (own $cas)) (param "value" (list u8)) (result (result (error $cas-error)))))))
  (import "wasi:logging/logging@0.1.0-draft" (instance $logging
    (type $cases (enum "trace" "debug" "info" "warn" "error" "critical"))
    (export "level" (type $level (eq $cases)))
    (export "log" (func (param "level" $level) (param "context" string) (param "message" string)))))

  (core module $allocator
    (memory (export "memory") 1)
    (func (export "realloc") (param i32 i32 i32 i32) (result i32)
      (i32.shl (memory.grow (i32.const 1)) (i32.const 16))))
  (core instance $heap (instantiate $allocator))
  (alias core export $heap "memory" (core memory $memory))
  (alias core export $heap "realloc" (core func $realloc))
  (core func $open (canon lower (func $store "open") (memory $memory) (realloc $realloc)))
  (core func $new (canon lower (func $atomics "[static]cas.new") (memory $memory) (realloc $realloc)))
  (core func $increment (canon lower (func $atomics "increment") (memory $memory) (realloc $realloc)))
  (core func $swap (canon lower (func $atomics "swap") (memory $memory) (realloc $realloc)))
  (core func $log (canon lower (func $logging "log") (memory $memory)))

  ;; The response is at 64, and the results of the five calls at 128, 160, 192, 224 and 256.
  (core module $code
    (import "heap" "memory" (memory 1))
    (import "host" "open" (func $open (param i32 i32 i32)))
    (import "host" "new" (func $new (param i32 i32 i32 i32)))
    (import "host" "increment" (func $increment (param i32 i32 i32 i64 i32)))
    (import "host" "swap" (func $swap (param i32 i32 i32 i32)))
    (import "host" "log" (func $log (param i32 i32 i32 i32 i32)))
    (data (i32.const 0) "stockcounted")
    (func (export "on-request") (param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)
      (call $open (i32.const 0) (i32.const 0) (i32.const 128))
      (call $new (i32.load (i32.const 132)) (i32.const 0) (i32.const 5) (i32.const 160))
      (call $increment (i32.load (i32.const 132)) (i32.const 0) (i32.const 5) (i64.const -5) (i32.const 192))
      (call $swap (i32.load (i32.const 164)) (i32.const 0) (i32.const 1) (i32.const 224))
      (call $swap (i32.load (i32.const 232)) (i32.const 0) (i32.const 1) (i32.const 256))
      (call $log (i32.const 3) (i32.const 0) (i32.const 5) (i32.const 5) (i32.const 7))
      (i32.store16 (i32.const 68) (i32.add
        (i32.add (i32.const 200) (i64.eq (i64.load (i32.const 200)) (i64.const -5)))
        (i32.add
          (i32.mul (i32.const 2) (i32.load8_u (i32.const 228)))
          (i32.mul (i32.const 4) (i32.eqz (i32.load8_u (i32.const 256)))))))
      (i32.const 64)))
  (core instance $guest (instantiate $code
    (with "heap" (instance $heap))
    (with "host" (instance
      (export "open" (func $open))
      (export "new" (func $new))
      (export "increment" (func $increment))
      (export "swap" (func $swap))
      (export "log" (func $log))))))

  (type $header (record (field "name" string) (field "value" string)))
  (type $request (record
    (field "method" string) (field "target" string) (field "headers" (list $header)) (field "body" (list u8))))
  (type $response (record (field "status" u16) (field "headers" (list $header)) (field "body" (list u8))))
  (func $on-request (param "config" string) (param "request" $request) (result (result $response (error string)))
    (canon lift (core func $guest "on-request") (memory $memory) (realloc $realloc)))
  (instance $requests
    (export "header" (type $header))
    (export "request" (type $request))
    (export "response" (type $response))
    (export "on-request" (func $on-request)))
  (export "althing:extension/requests@1.0.0" (instance $requests)))
