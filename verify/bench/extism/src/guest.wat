(module
  ;; Bytes cross in words of 8, as in the kits of Extism. So the length of the payload is a multiple of 8.
  (import "extism:host/env" "input_offset" (func $input (result i64)))
  (import "extism:host/env" "input_length" (func $length (result i64)))
  (import "extism:host/env" "alloc" (func $alloc (param i64) (result i64)))
  (import "extism:host/env" "free" (func $free (param i64)))
  (import "extism:host/env" "load_u64" (func $load (param i64) (result i64)))
  (import "extism:host/env" "store_u64" (func $store (param i64 i64)))
  (import "extism:host/user" "echo" (func $echo (param i64) (result i64)))
  (memory 1)

  (func $fetch (param $block i64) (param $at i64)
    (loop $next
      (local.set $at (i64.sub (local.get $at) (i64.const 8)))
      (i64.store (i32.wrap_i64 (local.get $at)) (call $load (i64.add (local.get $block) (local.get $at))))
      (br_if $next (i64.gt_s (local.get $at) (i64.const 0)))))

  (func $send (param $block i64) (param $at i64)
    (loop $next
      (local.set $at (i64.sub (local.get $at) (i64.const 8)))
      (call $store (i64.add (local.get $block) (local.get $at)) (i64.load (i32.wrap_i64 (local.get $at))))
      (br_if $next (i64.gt_s (local.get $at) (i64.const 0)))))

  (func (export "run") (result i32) (local $bytes i64) (local $payload i64) (local $reply i64) (local $done i32)
    (call $fetch (call $input) (local.tee $bytes (call $length)))
    (loop $next
      (call $send (local.tee $payload (call $alloc (local.get $bytes))) (local.get $bytes))
      (call $fetch (local.tee $reply (call $echo (local.get $payload))) (local.get $bytes))
      (call $free (local.get $payload))
      (call $free (local.get $reply))
      (br_if $next (i32.lt_u (local.tee $done (i32.add (local.get $done) (i32.const 1))) (i32.const CALLS))))
    (i32.const 0)))
