;; Makes the letters a to z large, and leaves every other byte as it is. It refuses a file that is no text.
;;
;; This is the smallest transform, and it shows all that the host asks for. A transform is a WebAssembly
;; module that imports nothing. For each chunk of the input, 64 KiB at most, the host
;;
;;   1. calls `alloc` with the length of the chunk, and gets the address of a buffer;
;;   2. copies the chunk to this address in `memory`;
;;   3. calls `process`, which gives the address and the length of the output;
;;   4. copies the output out of `memory`;
;;   5. calls `dealloc` for the buffer and for the output, or for the buffer alone if the two overlap.
;;
;; A transform may export two more functions, which this one does not need. `configure` gets the arguments
;; before the first chunk, and `finish` gives what is left when the input has ended. The transform in
;; `transforms/lines` has a `finish`.
;;
;; `wat2wasm uppercase.wat` makes the module.
(module
  ;; Two pages of 64 KiB. The first one has no buffer, so that none has the address 0. The second one
  ;; holds a chunk.
  (memory (export "memory") 2 2)

  ;; There is one chunk at a time, so all of them get the same buffer. A chunk that is too long for it would
  ;; be a defect of the host. `unreachable` traps: that is how a transform says that it cannot go on.
  (func (export "alloc") (param $len i32) (result i32)
    (if (i32.gt_u (local.get $len) (i32.const 65536))
      (then unreachable))
    (i32.const 65536))

  ;; The next chunk may have the buffer, whatever is in it.
  (func (export "dealloc") (param $ptr i32) (param $len i32))

  ;; Optional: after `unreachable`, the host asks for the reason. This one has 65 bytes at the address 0.
  (data (i32.const 0) "it is binary or UTF-16; use this transform only for text in UTF-8")
  (func (export "refusal") (result i64) (i64.const 65))

  ;; The output takes the place of the input.
  (func (export "process") (param $ptr i32) (param $len i32) (result i64)
    (local $at i32)
    (local $end i32)
    (local $byte i32)
    (local.set $at (local.get $ptr))
    (local.set $end (i32.add (local.get $ptr) (local.get $len)))

    (block $done
      (loop $next
        (br_if $done (i32.eq (local.get $at) (local.get $end)))
        (local.set $byte (i32.load8_u (local.get $at)))

        ;; No text has the bytes 0 to 6. Changing the "letters" of a picture would destroy it.
        (if (i32.lt_u (local.get $byte) (i32.const 7))
          (then unreachable))

        ;; `byte - 'a'` is below 26 for a letter. Without a sign, bytes before 'a' become large numbers, so
        ;; one comparison is enough.
        (if (i32.lt_u (i32.sub (local.get $byte) (i32.const 97)) (i32.const 26))
          (then
            ;; A small letter has the value of its large one, and 32 more.
            (i32.store8 (local.get $at) (i32.sub (local.get $byte) (i32.const 32)))))

        (local.set $at (i32.add (local.get $at) (i32.const 1)))
        (br $next)))

    ;; Two numbers in one: the address in the upper 32 bits, the length in the lower 32.
    (i64.or
      (i64.shl (i64.extend_i32_u (local.get $ptr)) (i64.const 32))
      (i64.extend_i32_u (local.get $len)))))
