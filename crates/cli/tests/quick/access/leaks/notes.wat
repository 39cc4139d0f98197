;; An app that keeps one note in wasi:keyvalue. A request's body replaces the note, and each response contains it.
(component
  (import "wasi:keyvalue/store@0.2.0-draft" (instance $store
    (export "bucket" (type $bucket (sub resource)))
    (type $cases (variant (case "no-such-store") (case "access-denied") (case "other" string)))
    (export "error" (type $error (eq $cases)))
    (export "open" (func (param "identifier" string) (result (result (own $bucket) (error $error)))))
    (export "[method]bucket.get" (func (param "self" (borrow $bucket)) (param "key" string)
      (result (result (option (list u8)) (error $error)))))
    (export "[method]bucket.set" (func (param "self" (borrow $bucket)) (param "key" string) (param "value" (list u8))
      (result (result (error $error)))))))

  ;; Each allocation gets its own page.
  (core module $allocator
    (memory (export "memory") 1)
    (func (export "realloc") (param i32 i32 i32 i32) (result i32)
      (i32.shl (memory.grow (i32.const 1)) (i32.const 16))))
  (core instance $heap (instantiate $allocator))
  (alias core export $heap "memory" (core memory $memory))
  (alias core export $heap "realloc" (core func $realloc))
  (core func $open (canon lower (func $store "open") (memory $memory) (realloc $realloc)))
  (core func $get (canon lower (func $store "[method]bucket.get") (memory $memory) (realloc $realloc)))
  (core func $set (canon lower (func $store "[method]bucket.set") (memory $memory) (realloc $realloc)))

  ;; The results of open, set and get are at 16, 32 and 48. The response is at 64.
  (core module $code
    (import "heap" "memory" (memory 1))
    (import "host" "open" (func $open (param i32 i32 i32)))
    (import "host" "get" (func $get (param i32 i32 i32 i32)))
    (import "host" "set" (func $set (param i32 i32 i32 i32 i32 i32)))
    (data (i32.const 0) "note")
    (func (export "on-request")
      (param i32 i32 i32 i32 i32 i32 i32 i32) (param $body i32) (param $length i32) (result i32)
      (local $bucket i32)
      (call $open (i32.const 0) (i32.const 0) (i32.const 16))
      (local.set $bucket (i32.load (i32.const 20)))
      (if (local.get $length) (then
        (call $set (local.get $bucket) (i32.const 0) (i32.const 4) (local.get $body) (local.get $length) (i32.const 32))))
      (call $get (local.get $bucket) (i32.const 0) (i32.const 4) (i32.const 48))
      (i32.store16 (i32.const 68) (i32.const 200))
      (i64.store (i32.const 80) (i64.load (i32.const 56)))
      (i32.const 64)))
  (core instance $guest (instantiate $code
    (with "heap" (instance $heap))
    (with "host" (instance (export "open" (func $open)) (export "get" (func $get)) (export "set" (func $set))))))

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
