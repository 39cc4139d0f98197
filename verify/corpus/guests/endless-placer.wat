;; A placement program that every number refuses, each for a reason of its own: its start never ends.
(func $start (loop $next (br $next)))
(start $start)
(func $decide (export "decide") (param i32 i32 i64 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)
  unreachable)
