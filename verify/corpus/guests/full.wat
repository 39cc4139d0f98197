;; Uses tables, later work, people and steps. The method `run` does what args say, one command after
;; the other, with ; between them and | between their fields:
;;
;;   p|KEY|VALUE          put a key                 g|TABLE|KEY     get a row
;;   i|TABLE|ROW          insert                    o|TABLE|ROW     put
;;   u|TABLE|KEY|CHANGES  update                    d|TABLE|KEY     delete
;;   s|TABLE|RANGE        a page
;;   c|NAME|SECONDS|METHOD|ARGS   schedule a call   x|NAME          cancel
;;   j|NAME|JOB|METHOD|ARGS       dispatch a job
;;   w                    the calling person        r|ROLE          whether they have the role
;;   !|TEXT               fail
;;
;; Its tables are what the key "tables" declares. A method that begins with f fails, and one that
;; begins with l schedules itself at once. Any other says its args.
;;
;; Each step of its migration moves the value of one key below "old/" into the table t. A value of
;; one byte is a key instead, whose row it deletes.
(data (i32.const 1024) "tables")
(data (i32.const 1040) "old/")
(data (i32.const 1056) "[]")
;; The fields of the command: where each begins, and its bytes.
(global $fields i32 (i32.const 2048))

(func $field (param $number i32) (result i32 i32)
  (call $text_at (i32.add (global.get $fields) (i32.shl (local.get $number) (i32.const 3)))))
(func $text_at (param $at i32) (result i32 i32)
  (i32.load (local.get $at)) (i32.load offset=4 (local.get $at)))
(func $say_at (param $offset i32)
  (call $say (call $text_at (i32.add (global.get $ret) (local.get $offset)))))
;; Says the message of an error that an import left, and is 1 then.
(func $is_error (result i32)
  (if (i32.load8_u (global.get $ret)) (then (call $say_at (i32.const 8))))
  (i32.load8_u (global.get $ret)))
(func $say_result
  (if (i32.eqz (call $is_error)) (then (call $say_at (i32.const 4)))))
(func $say_flag
  (if (i32.eqz (call $is_error))
    (then (call $say_byte (i32.add (i32.const 48) (i32.load8_u offset=4 (global.get $ret)))))))
(func $say_option (param $offset i32)
  (if (i32.load8_u (i32.add (global.get $ret) (local.get $offset)))
    (then (call $say_at (i32.add (local.get $offset) (i32.const 4))))
    (else (call $say_byte (i32.const 45)))))
(func $in_seconds (param $seconds i32) (result i64)
  (i64.add (call $timestamp) (i64.mul (i64.extend_i32_u (local.get $seconds)) (i64.const 1000000))))

;; Does the command in $fields, and is 1 if the call is to fail.
(func $command (result i32)
  (local $op i32)
  (local.set $op (i32.load8_u (i32.load (global.get $fields))))
  (if (i32.eq (local.get $op) (i32.const 112)) ;; p
    (then
      (call $put (call $field (i32.const 1)) (call $field (i32.const 2)) (global.get $ret))
      (drop (call $is_error))))
  (if (i32.eq (local.get $op) (i32.const 105)) ;; i
    (then
      (call $insert_row (call $field (i32.const 1)) (call $field (i32.const 2)) (global.get $ret))
      (call $say_result)))
  (if (i32.eq (local.get $op) (i32.const 111)) ;; o
    (then
      (call $put_row (call $field (i32.const 1)) (call $field (i32.const 2)) (global.get $ret))
      (call $say_result)))
  (if (i32.eq (local.get $op) (i32.const 117)) ;; u
    (then
      (call $update_row (call $field (i32.const 1)) (call $field (i32.const 2)) (call $field (i32.const 3))
        (global.get $ret))
      (call $say_result)))
  (if (i32.eq (local.get $op) (i32.const 103)) ;; g
    (then
      (call $get_row (call $field (i32.const 1)) (call $field (i32.const 2)) (global.get $ret))
      (if (i32.eqz (call $is_error)) (then (call $say_option (i32.const 4))))))
  (if (i32.eq (local.get $op) (i32.const 100)) ;; d
    (then
      (call $delete_row (call $field (i32.const 1)) (call $field (i32.const 2)) (global.get $ret))
      (call $say_flag)))
  (if (i32.eq (local.get $op) (i32.const 115)) ;; s
    (then
      (call $page_rows (call $field (i32.const 1)) (call $field (i32.const 2)) (global.get $ret))
      (call $say_result)))
  (if (i32.eq (local.get $op) (i32.const 99)) ;; c
    (then
      (call $later_call (call $field (i32.const 1))
        (call $in_seconds (call $number (call $field (i32.const 2))))
        (call $field (i32.const 3)) (call $field (i32.const 4)) (global.get $ret))
      (drop (call $is_error))))
  (if (i32.eq (local.get $op) (i32.const 106)) ;; j
    (then
      (call $later_job (call $field (i32.const 1)) (call $field (i32.const 2))
        (call $field (i32.const 3)) (call $field (i32.const 4)) (global.get $ret))
      (drop (call $is_error))))
  (if (i32.eq (local.get $op) (i32.const 120)) ;; x
    (then
      (call $later_cancel (call $field (i32.const 1)) (global.get $ret))
      (call $say_flag)))
  (if (i32.eq (local.get $op) (i32.const 119)) ;; w
    (then
      (call $person (global.get $ret))
      (call $say_option (i32.const 0))))
  (if (i32.eq (local.get $op) (i32.const 114)) ;; r
    (then
      (call $say_byte (i32.add (i32.const 48) (call $has_role (call $field (i32.const 1)))))))
  (if (i32.eq (local.get $op) (i32.const 33)) ;; !
    (then
      (call $say (call $field (i32.const 1)))
      (return (i32.const 1))))
  (i32.const 0))

(func $script (param $at i32) (param $end i32) (result i32)
  (local $field i32) (local $byte i32)
  (local.set $field (global.get $fields))
  (i32.store (local.get $field) (local.get $at))
  (loop $next
    (local.set $byte
      (select (i32.const 59) (i32.load8_u (local.get $at)) (i32.eq (local.get $at) (local.get $end))))
    (i32.store offset=4 (local.get $field) (i32.sub (local.get $at) (i32.load (local.get $field))))
    (local.set $at (i32.add (local.get $at) (i32.const 1)))
    (if (i32.eq (local.get $byte) (i32.const 124)) ;; |
      (then
        (local.set $field (i32.add (local.get $field) (i32.const 8)))
        (i32.store (local.get $field) (local.get $at))))
    (if (i32.eq (local.get $byte) (i32.const 59)) ;; ;
      (then
        (if (call $command) (then (return (call $failed))))
        (local.set $field (global.get $fields))
        (i32.store (local.get $field) (local.get $at))))
    (br_if $next (i32.le_u (local.get $at) (local.get $end))))
  (call $done))

(func $run (param $method i32) (param $method_bytes i32) (param $args i32) (param $bytes i32)
  (result i32)
  (local $first i32)
  (local.set $first (i32.load8_u (local.get $method)))
  (if (i32.eq (local.get $first) (i32.const 114)) ;; run
    (then (return (call $script (local.get $args) (i32.add (local.get $args) (local.get $bytes))))))
  (if (i32.eq (local.get $first) (i32.const 116)) ;; tables/
    (then
      (call $get (i32.const 1024) (i32.const 6) (global.get $ret))
      (if (i32.load8_u offset=4 (global.get $ret))
        (then (call $say_at (i32.const 8)))
        (else (call $say (i32.const 1056) (i32.const 2))))
      (return (call $done))))
  (if (i32.eq (local.get $first) (i32.const 108)) ;; l
    (then
      (call $later_call (local.get $method) (local.get $method_bytes) (i64.const 0)
        (local.get $method) (local.get $method_bytes) (local.get $args) (local.get $bytes)
        (global.get $ret))
      (return (call $return (call $is_error)))))
  (call $say (local.get $args) (local.get $bytes))
  (call $return (i32.eq (local.get $first) (i32.const 102)))) ;; f

(func (export "althing:contract/migration@0.1.0#migrate") (param i32 i32) (result i32)
  (local $pair i32)
  (call $step_cursor (i32.const 96))
  (call $scan (i32.const 1040) (i32.const 4)
    (i32.load8_u (i32.const 96)) (call $text_at (i32.const 100))
    (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 1) (global.get $ret))
  (if (i32.eqz (i32.load offset=8 (global.get $ret))) (then (return (call $done))))
  (local.set $pair (i32.load offset=4 (global.get $ret)))
  (if (i32.eq (i32.load offset=12 (local.get $pair)) (i32.const 1))
    (then
      (call $delete_row (i32.const 1024) (i32.const 1)
        (call $text_at (i32.add (local.get $pair) (i32.const 8))) (global.get $ret)))
    (else
      (call $insert_row (i32.const 1024) (i32.const 1)
        (call $text_at (i32.add (local.get $pair) (i32.const 8))) (global.get $ret))))
  (if (call $is_error) (then (return (call $failed))))
  (call $delete (call $text_at (local.get $pair)) (global.get $ret))
  (call $continue_at (call $text_at (local.get $pair)) (global.get $ret))
  (call $return (call $is_error)))
