/* protobuf.h — messages in the wire format of Protocol Buffers, written only.
 *
 * A message is its fields one after the other, each a key (number and wire type) and a value;
 * a message inside another is bytes with their length. */

#ifndef TALLY_TOOLS_EXPORT_PROTOBUF_H
#define TALLY_TOOLS_EXPORT_PROTOBUF_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

/* Zeroed, it is empty.  When memory runs out, `failed` is set and writes do nothing. */
typedef struct protobuf_message {
    unsigned char *at; /* owned */
    size_t n, capacity;
    bool failed;
} protobuf_message;

void protobuf_varint(protobuf_message *m, unsigned field, int64_t value);
void protobuf_float(protobuf_message *m, unsigned field, double value);
void protobuf_double(protobuf_message *m, unsigned field, double value);
void protobuf_bytes(protobuf_message *m, unsigned field, const void *p, size_t n);
void protobuf_string(protobuf_message *m, unsigned field, const char *text);

/* The key and length of a field of n bytes, which the caller writes next. */
void protobuf_begin(protobuf_message *m, unsigned field, size_t n);

/* Adds a message, and closes it. */
void protobuf_nest(protobuf_message *m, unsigned field, protobuf_message *inner);

/* Without a key, for formats that frame messages: bytes, and a little-endian integer. */
void protobuf_put(protobuf_message *m, const void *p, size_t n);
void protobuf_put_fixed(protobuf_message *m, uint64_t value, size_t bytes);

void protobuf_close(protobuf_message *m);

#endif
