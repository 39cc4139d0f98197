;; ABI v1: gives each chunk back where it lies, in the second page. It is seekable, and ignores its arguments.
(component
  (core module $code
    (memory (export "memory") 2)
    (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 65536))
    ;; A result lies at address 0: the case `ok`, which is 0, then address and length of the list.
    (func $ok (param $at i32) (param $len i32) (result i32)
      (i32.store (i32.const 4) (local.get $at))
      (i32.store (i32.const 8) (local.get $len))
      (i32.const 0))
    (func (export "configure") (param i32 i32) (result i32) (i32.const 0))
    (func (export "seekable") (result i32) (i32.const 1))
    (func (export "process") (param $at i32) (param $len i32) (result i32)
      (call $ok (local.get $at) (local.get $len)))
    (func (export "finish") (result i32)
      (call $ok (i32.const 0) (i32.const 0))))
  (core instance $guest (instantiate $code))
  (alias core export $guest "memory" (core memory $memory))
  (alias core export $guest "realloc" (core func $realloc))

  (type $cases (variant
    (case "invalid-args" string) (case "invalid-input" string) (case "unsupported" string) (case "failed" string)))
  (export $error "error" (type $cases))
  (func $configure (param "args" (list (tuple string string))) (result (result (error $error)))
    (canon lift (core func $guest "configure") (memory $memory) (realloc $realloc)))
  (func $seekable (result bool)
    (canon lift (core func $guest "seekable")))
  (func $process (param "chunk" (list u8)) (result (result (list u8) (error $error)))
    (canon lift (core func $guest "process") (memory $memory) (realloc $realloc)))
  (func $finish (result (result (list u8) (error $error)))
    (canon lift (core func $guest "finish") (memory $memory)))
  (instance $transformer
    (export "error" (type $error))
    (export "configure" (func $configure))
    (export "seekable" (func $seekable))
    (export "process" (func $process))
    (export "finish" (func $finish)))
  (export "althing:transform/transformer@1.0.0" (instance $transformer)))
