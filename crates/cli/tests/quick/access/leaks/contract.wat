;; The contract of an application. It answers each call and query with 7.
(component
  (@custom "althing:description" "{\"calls\": [{\"name\": \"touch\"}], \"queries\": [{\"name\": \"peek\"}]}")
  (core module $code
    (memory (export "memory") 1)
    (data (i32.const 16) "\00\00\00\00\20\00\00\00\01\00\00\00")
    (data (i32.const 32) "7")
    (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 1024))
    (func (export "run") (param i32 i32 i32 i32) (result i32) (i32.const 16)))
  (core instance $code (instantiate $code))
  (func $run (param "method" string) (param "args" (list u8)) (result (result (list u8) (error string)))
    (canon lift (core func $code "run")
      (memory (core memory $code "memory")) (realloc (core func $code "realloc"))))
  (export "apply" (func $run))
  (export "query" (func $run)))
