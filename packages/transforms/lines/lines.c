/* Ends every line with LF: CRLF becomes LF, and so does a CR without one. It refuses a file that is no text.
 *
 *   clang --target=wasm32 -std=c11 -O2 -nostdlib -Wl,--no-entry -o lines.wasm lines.c
 *
 * On Debian, `apt-get install clang lld` brings what this needs.
 *
 * A transform is a WebAssembly module that imports nothing, so there is no C library. The host takes the
 * input apart into chunks of 64 KiB at most. For each of them it
 *
 *   1. calls `alloc` with the length of the chunk, and gets the address of a buffer;
 *   2. copies the chunk to this address;
 *   3. calls `process`, which gives the address and the length of the output;
 *   4. copies the output;
 *   5. calls `dealloc` for the buffer and for the output, or for the buffer alone if the two overlap.
 *
 * Then it calls `finish`, if the module has one, for the rest of the output. A transform with arguments also
 * exports `void configure(uint32_t ptr, uint32_t len)`. The host calls it first, with a JSON object of texts
 * such as {"width": "1920"}. The memory is exported by the linker.
 *
 * Globals keep their values from chunk to chunk. Each file gets a fresh instance of the module.
 */

#include <stdbool.h>
#include <stdint.h>

/* Makes a function visible to the host, by its name. */
#define EXPORT(name) __attribute__((export_name(#name)))

enum { CHUNK_BYTES_MAX = 64 * 1024 };

/* There is one chunk at a time, so one buffer is enough. The output takes the place of the input: it is never
 * longer by more than a byte. The byte in front is for an LF that the chunk before has left. */
static uint8_t buffer[1 + CHUNK_BYTES_MAX];

/* Was the last byte of the chunk before a CR? Whether an LF follows it is for this chunk to tell. */
static bool after_cr = false;

/* Addresses and lengths have 32 bits each, and go to the host as one number. */
static uint64_t output(const uint8_t *ptr, uint32_t len) {
    return (uint64_t)(uintptr_t)ptr << 32 | len;
}

EXPORT(alloc) uint32_t alloc(uint32_t len) {
    /* A trap is how a transform says that it cannot go on. */
    if (len > CHUNK_BYTES_MAX) __builtin_trap();
    return (uint32_t)(uintptr_t)(buffer + 1);
}

EXPORT(dealloc) void dealloc(uint32_t ptr, uint32_t len) {
    /* The next chunk may have the buffer. */
    (void)ptr;
    (void)len;
}

EXPORT(process) uint64_t process(uint32_t ptr, uint32_t len) {
    const uint8_t *in = (const uint8_t *)(uintptr_t)ptr;
    const uint8_t *end = in + len;
    uint8_t *out = buffer;

    for (; in < end; in++) {
        /* No text has the bytes 0 to 6. Changing the "lines" of a picture would destroy it. */
        if (*in < 7) __builtin_trap();
        /* A CR writes nothing yet. The next byte writes the LF for it, and is that LF itself in a CRLF. */
        if (after_cr) {
            *out++ = '\n';
            after_cr = false;
            if (*in == '\n') continue;
        }
        if (*in == '\r') {
            after_cr = true;
        } else {
            *out++ = *in;
        }
    }
    return output(buffer, (uint32_t)(out - buffer));
}

/* The input may end with a CR. */
EXPORT(finish) uint64_t finish(void) {
    buffer[0] = '\n';
    return output(buffer, after_cr ? 1 : 0);
}

/* Optional: after a trap, the host asks for the reason. */
EXPORT(refusal) uint64_t refusal(void) {
    static const uint8_t reason[] = "it is binary or UTF-16; use this transform only for text in UTF-8";
    return output(reason, sizeof reason - 1);
}
