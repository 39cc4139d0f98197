;; A placement program. A small capsule gets a copy on each node that is there. A large one gets shards on these
;; nodes, a third of them parity. The args become `require`. The letter behind the first slash of the path can
;; ask for a fault:
;;
;;   t  trap      l  loop      r  recursion      m  memory without end      f  fail      x  too many labels
(data (i32.const 1024) "room")
;; Calls so far. Each decision has a fresh instance, so the count shows in no decision.
(global $calls (mut i32) (i32.const 0))

(func $recurse (param $depth i32) (result i32)
  (i32.add (call $recurse (i32.add (local.get $depth) (i32.const 1))) (i32.const 1)))
(func $present (param $node i32) (param $nodes i32) (result i32)
  (local $count i32)
  (loop $next
    (if (local.get $nodes)
      (then
        (local.set $count (i32.add (local.get $count) (i32.eqz (i32.load8_u offset=24 (local.get $node)))))
        (local.set $node (i32.add (local.get $node) (i32.const 32)))
        (local.set $nodes (i32.sub (local.get $nodes) (i32.const 1)))
        (br $next))))
  (local.get $count))

;; The result lies at 2,048: tag, scheme at 4, require at 8, spread-by at 24, compression at 36.
(func $decide (export "decide")
  (param $path i32) (param $path_bytes i32) (param $size i64) (param i32 i32 i32 i32 i32)
  (param $nodes i32) (param $nodes_count i32) (param $args i32) (param $args_count i32) (result i32)
  (local $fault i32) (local $count i32) (local $parity i32)
  (local.set $fault (i32.load8_u offset=1 (local.get $path)))
  (if (i32.eq (local.get $fault) (i32.const 116)) (then unreachable))
  (if (i32.eq (local.get $fault) (i32.const 108)) (then (loop $next (br $next))))
  (if (i32.eq (local.get $fault) (i32.const 114)) (then (drop (call $recurse (i32.const 0)))))
  (if (i32.eq (local.get $fault) (i32.const 109)) (then (call $grow (i32.const 0x2000000))))
  (if (i32.eq (local.get $fault) (i32.const 102))
    (then
      (i32.store8 (i32.const 2048) (i32.const 1))
      (i32.store (i32.const 2052) (local.get $path))
      (i32.store (i32.const 2056) (local.get $path_bytes))
      (return (i32.const 2048))))
  (if (i32.eq (local.get $fault) (i32.const 120))
    (then (local.set $args (i32.const 4096)) (local.set $args_count (i32.const 17))))
  (local.set $count
    (i32.add (call $present (local.get $nodes) (local.get $nodes_count)) (global.get $calls)))
  (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
  (i32.store (i32.const 2056) (local.get $args))
  (i32.store (i32.const 2060) (local.get $args_count))
  (if (i64.lt_u (local.get $size) (i64.const 1000000))
    (then
      (i32.store8 (i32.const 2053) (local.get $count))
      (i32.store16 (i32.const 2084) (i32.const 0x0101))
      (return (i32.const 2048))))
  (local.set $parity
    (i32.trunc_f64_u (f64.nearest (f64.div (f64.convert_i32_u (local.get $count)) (f64.const 3)))))
  (i32.store8 (i32.const 2052) (i32.const 1))
  (i32.store8 (i32.const 2053) (i32.sub (local.get $count) (local.get $parity)))
  (i32.store8 (i32.const 2054) (local.get $parity))
  (i32.store8 (i32.const 2072) (i32.const 1))
  (i32.store (i32.const 2076) (i32.const 1024))
  (i32.store (i32.const 2080) (i32.const 4))
  (i32.store16 (i32.const 2086) (i32.const 0x0201))
  (i32.const 2048))
