/* protobuf.h — messages in the wire format of Protocol Buffers, written only.
 *
 * A message is its fields one after the other, each a key (number and kind) and a value;
 * a message inside another is bytes with their length. */

#ifndef TALLY_TOOLS_EXPORT_PROTOBUF_H
#define TALLY_TOOLS_EXPORT_PROTOBUF_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

/* Zeroed, it is empty.  Without memory it stays as it is, and says so at the end. */
typedef struct wire_message {
    unsigned char *at; /* owned */
    size_t n, room;
    bool failed;
} wire_message;

void wire_number(wire_message *m, unsigned field, int64_t value);
void wire_float(wire_message *m, unsigned field, double value);
void wire_bytes(wire_message *m, unsigned field, const void *p, size_t n);
void wire_text(wire_message *m, unsigned field, const char *text);

/* The key and length of a field of n bytes, which the caller writes behind it. */
void wire_begin(wire_message *m, unsigned field, size_t n);

/* Adds a message, and closes it. */
void wire_nest(wire_message *m, unsigned field, wire_message *inner);

void wire_close(wire_message *m);

#endif
