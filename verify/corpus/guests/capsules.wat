;; Does with capsules what args say, one word after the other, and says what came of each. A word is a letter
;; and a text. Readers and writers use the handle that the call got last.
;;
;;   sCAPSULE  stat          hCAPSULE  hold              rID      release
;;   oCAPSULE  open          nLENGTH   read              jOFFSET  seek
;;   a         read all, and say length and checksum     zOFFSET  read at 0 and at OFFSET, for ever
;;   b         create        wTEXT     write             xLENGTH  write so many bytes at once
;;   yTIMES    write so many blocks                      f        finish
;;   c         close         uHANDLE   use this handle   t        trap
;;
;; The capsule ^ is the one that was held or finished last, also by an earlier call.
;; The method `write` is that of a mount: it holds the first path in its args.
(data (i32.const 1024) "last")
(data (i32.const 1032) "{\"succeeded\":true}")
(global $handle_now (mut i32) (i32.const 0))

(func $say_decimal (param $number i64)
  (if (i64.ge_u (local.get $number) (i64.const 10))
    (then (call $say_decimal (i64.div_u (local.get $number) (i64.const 10)))))
  (call $say_byte
    (i32.add (i32.const 48) (i32.wrap_i64 (i64.rem_u (local.get $number) (i64.const 10))))))
;; If an import left an error, says its message and is 1. The error lies $offset behind the tag.
(func $is_error (param $offset i32) (result i32)
  (local $error i32)
  (if (i32.eqz (i32.load8_u (global.get $ret))) (then (return (i32.const 0))))
  (local.set $error (i32.add (global.get $ret) (local.get $offset)))
  (call $say_byte (i32.const 60))
  (call $say (i32.load offset=4 (local.get $error)) (i32.load offset=8 (local.get $error)))
  (call $say_byte (i32.const 62))
  (i32.const 1))
(func $check (drop (call $is_error (i32.const 4))))
(func $take_handle
  (if (i32.eqz (call $is_error (i32.const 4)))
    (then (global.set $handle_now (i32.load offset=4 (global.get $ret))))))
;; Says ID:SIZE:HOLDS, with the start of the id.
(func $say_info (param $remember i32)
  (if (call $is_error (i32.const 8)) (then (return)))
  (call $say (i32.load offset=8 (global.get $ret)) (i32.const 6))
  (call $say_byte (i32.const 58))
  (call $say_decimal (i64.load offset=16 (global.get $ret)))
  (call $say_byte (i32.const 58))
  (call $say_decimal (i64.load offset=24 (global.get $ret)))
  (if (local.get $remember)
    (then (call $put (i32.const 1024) (i32.const 4)
      (i32.load offset=8 (global.get $ret)) (i32.load offset=12 (global.get $ret)) (global.get $ret)))))

;; Reads a block, and gives its memory back at once: the block is good until the next import.
(func $block
  (local $heap i32)
  (local.set $heap (global.get $heap))
  (call $read (global.get $handle_now) (i32.const -1) (global.get $ret))
  (global.set $heap (local.get $heap)))
(func $read_all
  (local $at i32) (local $end i32) (local $bytes i64) (local $sum i64)
  (loop $blocks
    (call $block)
    (if (call $is_error (i32.const 4)) (then (return)))
    (local.set $at (i32.load offset=4 (global.get $ret)))
    (local.set $end (i32.add (local.get $at) (i32.load offset=8 (global.get $ret))))
    (loop $next
      (if (i32.lt_u (local.get $at) (local.get $end))
        (then
          (local.set $sum
            (i64.add (i64.mul (local.get $sum) (i64.const 31)) (i64.load8_u (local.get $at))))
          (local.set $bytes (i64.add (local.get $bytes) (i64.const 1)))
          (local.set $at (i32.add (local.get $at) (i32.const 1)))
          (br $next))))
    (br_if $blocks (i32.load offset=8 (global.get $ret))))
  (call $say_decimal (local.get $bytes))
  (call $say_byte (i32.const 58))
  (call $say_decimal (local.get $sum)))
(func $jump_for_ever (param $offset i64)
  (loop $next
    (call $seek (global.get $handle_now) (i64.const 0) (global.get $ret))
    (call $block)
    (call $seek (global.get $handle_now) (local.get $offset) (global.get $ret))
    (call $block)
    (br $next)))
(func $write_blocks (param $times i32)
  (loop $next
    (memory.fill (i32.const 4096) (local.get $times) (i32.const 4096))
    (call $write (global.get $handle_now) (i32.const 4096) (i32.const 4096) (global.get $ret))
    (if (call $is_error (i32.const 4)) (then (return)))
    (br_if $next (local.tee $times (i32.sub (local.get $times) (i32.const 1))))))

(func $word (param $op i32) (param $at i32) (param $bytes i32)
  (local $number i32)
  (local.set $number (call $number (local.get $at) (local.get $bytes)))
  (if (i32.eq (i32.load8_u (local.get $at)) (i32.const 94)) ;; ^
    (then
      (call $get (i32.const 1024) (i32.const 4) (global.get $ret))
      (local.set $at (i32.load offset=8 (global.get $ret)))
      (local.set $bytes (i32.load offset=12 (global.get $ret)))))
  (if (i32.eq (local.get $op) (i32.const 115)) ;; s
    (then
      (call $stat (local.get $at) (local.get $bytes) (global.get $ret))
      (call $say_info (i32.const 0))))
  (if (i32.eq (local.get $op) (i32.const 104)) ;; h
    (then
      (call $hold (local.get $at) (local.get $bytes) (global.get $ret))
      (call $say_info (i32.const 1))))
  (if (i32.eq (local.get $op) (i32.const 114)) ;; r
    (then (call $release (local.get $at) (local.get $bytes) (global.get $ret)) (call $check)))
  (if (i32.eq (local.get $op) (i32.const 111)) ;; o
    (then (call $open (local.get $at) (local.get $bytes) (global.get $ret)) (call $take_handle)))
  (if (i32.eq (local.get $op) (i32.const 110)) ;; n
    (then
      (call $read (global.get $handle_now) (local.get $number) (global.get $ret))
      (if (i32.eqz (call $is_error (i32.const 4)))
        (then
          (call $say (i32.load offset=4 (global.get $ret)) (i32.load offset=8 (global.get $ret)))))))
  (if (i32.eq (local.get $op) (i32.const 106)) ;; j
    (then
      (call $seek (global.get $handle_now) (i64.extend_i32_s (local.get $number)) (global.get $ret))
      (call $check)))
  (if (i32.eq (local.get $op) (i32.const 97)) ;; a
    (then (call $read_all)))
  (if (i32.eq (local.get $op) (i32.const 122)) ;; z
    (then (call $jump_for_ever (i64.extend_i32_u (local.get $number)))))
  (if (i32.eq (local.get $op) (i32.const 98)) ;; b
    (then (call $create (global.get $ret)) (call $take_handle)))
  (if (i32.eq (local.get $op) (i32.const 119)) ;; w
    (then
      (call $write (global.get $handle_now) (local.get $at) (local.get $bytes) (global.get $ret))
      (call $check)))
  (if (i32.eq (local.get $op) (i32.const 120)) ;; x
    (then
      (call $write (global.get $handle_now) (i32.const 4096) (local.get $number) (global.get $ret))
      (call $check)))
  (if (i32.eq (local.get $op) (i32.const 121)) ;; y
    (then (call $write_blocks (local.get $number))))
  (if (i32.eq (local.get $op) (i32.const 102)) ;; f
    (then (call $finish (global.get $handle_now) (global.get $ret)) (call $say_info (i32.const 1))))
  (if (i32.eq (local.get $op) (i32.const 99)) ;; c
    (then (call $close (global.get $handle_now) (global.get $ret)) (call $check)))
  (if (i32.eq (local.get $op) (i32.const 117)) ;; u
    (then (global.set $handle_now (local.get $number))))
  (if (i32.eq (local.get $op) (i32.const 116)) ;; t
    (then unreachable)))

;; The first place from $at on that has $byte, or else $end.
(func $find (param $at i32) (param $end i32) (param $byte i32) (result i32)
  (loop $next
    (if (i32.ge_u (local.get $at) (local.get $end)) (then (return (local.get $end))))
    (if (i32.ne (i32.load8_u (local.get $at)) (local.get $byte))
      (then (local.set $at (i32.add (local.get $at) (i32.const 1))) (br $next))))
  (local.get $at))
(func $mount (param $at i32) (param $end i32) (result i32)
  (local.set $at (call $find (local.get $at) (local.get $end) (i32.const 47)))
  (local.set $end (call $find (local.get $at) (local.get $end) (i32.const 34)))
  (call $word (i32.const 104) (local.get $at) (i32.sub (local.get $end) (local.get $at)))
  (if (i32.eq (i32.load8_u (global.get $out)) (i32.const 60)) (then (return (call $failed))))
  (global.set $said (i32.const 0))
  (call $say (i32.const 1032) (i32.const 18))
  (call $done))

(func $run (param $method i32) (param i32) (param $at i32) (param $bytes i32) (result i32)
  (local $end i32) (local $word_end i32)
  (local.set $end (i32.add (local.get $at) (local.get $bytes)))
  (if (i32.eq (i32.load8_u (local.get $method)) (i32.const 119)) ;; write
    (then (return (call $mount (local.get $at) (local.get $end)))))
  (loop $next
    (if (i32.lt_u (local.get $at) (local.get $end))
      (then
        (local.set $word_end (call $find (local.get $at) (local.get $end) (i32.const 32)))
        (call $word (i32.load8_u (local.get $at)) (i32.add (local.get $at) (i32.const 1))
          (i32.sub (local.get $word_end) (i32.add (local.get $at) (i32.const 1))))
        (call $say_byte (i32.const 32))
        (local.set $at (i32.add (local.get $word_end) (i32.const 1)))
        (br $next))))
  (call $done))
