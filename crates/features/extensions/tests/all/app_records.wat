;; An app without `start`. Each request increments `visits` in the bucket "", and gets the status 200 plus the count.
(component
  (import "wasi:keyvalue/store@0.2.0-draft" (instance $store
    (export "bucket" (type $bucket (sub resource)))
    (type $cases (variant (case "no-such-store") (case "access-denied") (case "other" string)))
    (export "error" (type $error (eq $cases)))
    (export "open" (func (param "identifier" string) (result (result (own $bucket) (error $error)))))))
  (alias export $store "bucket" (type $store-bucket))
  (alias export $store "error" (type $store-error))
  (import "wasi:keyvalue/atomics@0.2.0-draft" (instance $atomics
    (export "bucket" (type $bucket (eq $store-bucket)))
    (export "error" (type $error (eq $store-error)))
    (export "increment" (func (param "bucket" (borrow $bucket)) (param "key" string) (param "delta" u64)
      (result (result u64 (error $error)))))))

  ;; The guest reads nothing that the host allocates, so all of it can share one place.
  (core module $allocator
    (memory (export "memory") 1)
    (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 1024)))
  (core instance $heap (instantiate $allocator))
  (alias core export $heap "memory" (core memory $memory))
  (alias core export $heap "realloc" (core func $realloc))
  (core func $open (canon lower (func $store "open") (memory $memory) (realloc $realloc)))
  (core func $increment (canon lower (func $atomics "increment") (memory $memory) (realloc $realloc)))

  (core module $code
    (import "heap" "memory" (memory 1))
    (import "host" "open" (func $open (param i32 i32 i32)))
    (import "host" "increment" (func $increment (param i32 i32 i32 i64 i32)))
    (data (i32.const 0) "visits")
    (func (export "on-request") (param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)
      (call $open (i32.const 0) (i32.const 0) (i32.const 16))
      (call $increment (i32.load (i32.const 20)) (i32.const 0) (i32.const 6) (i64.const 1) (i32.const 32))
      (if (i32.load8_u (i32.const 32)) (then unreachable))
      (i32.store16 (i32.const 68) (i32.add (i32.const 200) (i32.load (i32.const 40))))
      (i32.const 64)))
  (core instance $guest (instantiate $code
    (with "heap" (instance $heap))
    (with "host" (instance (export "open" (func $open)) (export "increment" (func $increment))))))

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
