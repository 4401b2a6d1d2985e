/* protobuf.c — messages in the wire format of Protocol Buffers, written only.
 *
 *     key      the field number times 8, plus the wire type
 *     varint   7 bits per byte, lowest first; fixed-size numbers are little-endian
 *
 * Google, Protocol Buffers: Encoding, protobuf.dev/programming-guides/encoding. */

#include "tools/export/protobuf.h"

#include <stdlib.h>
#include <string.h>

enum { VARINT = 0, FIXED64 = 1, BYTES = 2, FIXED32 = 5 };

void protobuf_put(protobuf_message *m, const void *p, size_t n)
{
    if (m->failed || n == 0) return;
    if (n > m->capacity - m->n) {
        size_t capacity = 2 * m->n + n + 256;
        unsigned char *grown = realloc(m->at, capacity);

        m->failed = !grown;
        if (!grown) return;
        m->at = grown;
        m->capacity = capacity;
    }
    memcpy(m->at + m->n, p, n);
    m->n += n;
}

static void put_varint(protobuf_message *m, uint64_t value)
{
    unsigned char bytes[10];
    size_t n = 0;

    for (; value >= 0x80; value >>= 7)
        bytes[n++] = (unsigned char)(value | 0x80);
    bytes[n++] = (unsigned char)value;
    protobuf_put(m, bytes, n);
}

void protobuf_varint(protobuf_message *m, unsigned field, int64_t value)
{
    put_varint(m, field << 3 | VARINT);
    put_varint(m, (uint64_t)value);
}

void protobuf_put_fixed(protobuf_message *m, uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        protobuf_put(m, &(unsigned char){(unsigned char)(value >> 8 * i)}, 1);
}

void protobuf_float(protobuf_message *m, unsigned field, double value)
{
    const float x = (float)value;
    uint32_t bits;

    memcpy(&bits, &x, sizeof bits);
    put_varint(m, field << 3 | FIXED32);
    protobuf_put_fixed(m, bits, sizeof bits);
}

void protobuf_double(protobuf_message *m, unsigned field, double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    put_varint(m, field << 3 | FIXED64);
    protobuf_put_fixed(m, bits, sizeof bits);
}

void protobuf_begin(protobuf_message *m, unsigned field, size_t n)
{
    put_varint(m, field << 3 | BYTES);
    put_varint(m, n);
}

void protobuf_bytes(protobuf_message *m, unsigned field, const void *p, size_t n)
{
    protobuf_begin(m, field, n);
    protobuf_put(m, p, n);
}

void protobuf_string(protobuf_message *m, unsigned field, const char *text)
{
    protobuf_bytes(m, field, text, strlen(text));
}

void protobuf_nest(protobuf_message *m, unsigned field, protobuf_message *inner)
{
    m->failed |= inner->failed;
    protobuf_bytes(m, field, inner->at, inner->n);
    protobuf_close(inner);
}

void protobuf_close(protobuf_message *m)
{
    free(m->at);
    *m = (protobuf_message){0};
}
