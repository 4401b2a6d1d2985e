/* protobuf.c — messages in the wire format of Protocol Buffers, written only.
 *
 *     key     field number times 8, plus the kind of the value
 *     kinds   0: a number, 7 bits a byte, lowest first;  2: a length and bytes;  5: 32 bits
 *
 * Google, Protocol Buffers: Encoding, protobuf.dev/programming-guides/encoding. */

#include "tools/export/protobuf.h"

#include <stdlib.h>
#include <string.h>

enum { NUMBER = 0, BYTES = 2, FOUR = 5 };

static void put(wire_message *m, const void *p, size_t n)
{
    if (m->failed || n == 0) return;
    if (n > m->room - m->n) {
        size_t room = 2 * m->n + n + 256;
        unsigned char *grown = realloc(m->at, room);

        m->failed = !grown;
        if (!grown) return;
        m->at = grown;
        m->room = room;
    }
    memcpy(m->at + m->n, p, n);
    m->n += n;
}

static void put_number(wire_message *m, uint64_t value)
{
    unsigned char bytes[10];
    size_t n = 0;

    for (; value >= 0x80; value >>= 7)
        bytes[n++] = (unsigned char)(value | 0x80);
    bytes[n++] = (unsigned char)value;
    put(m, bytes, n);
}

void wire_number(wire_message *m, unsigned field, int64_t value)
{
    put_number(m, field << 3 | NUMBER);
    put_number(m, (uint64_t)value);
}

void wire_float(wire_message *m, unsigned field, double value)
{
    float x = (float)value;

    put_number(m, field << 3 | FOUR);
    put(m, &x, sizeof x);
}

void wire_begin(wire_message *m, unsigned field, size_t n)
{
    put_number(m, field << 3 | BYTES);
    put_number(m, n);
}

void wire_bytes(wire_message *m, unsigned field, const void *p, size_t n)
{
    wire_begin(m, field, n);
    put(m, p, n);
}

void wire_text(wire_message *m, unsigned field, const char *text)
{
    wire_bytes(m, field, text, strlen(text));
}

void wire_nest(wire_message *m, unsigned field, wire_message *inner)
{
    m->failed |= inner->failed;
    wire_bytes(m, field, inner->at, inner->n);
    wire_close(inner);
}

void wire_close(wire_message *m)
{
    free(m->at);
    *m = (wire_message){0};
}
