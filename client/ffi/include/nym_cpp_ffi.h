/* The calls of the published C library (docs/protocol/clients-and-exit.md 7), for programs that were written for it: one
 * client in a process, on the network that the environment names. New programs use nym.h, whose nym_last_error explains
 * failures of these calls too. What a callback is given is valid until it returns.
 */
#ifndef NYM_CPP_FFI_H
#define NYM_CPP_FFI_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct ReceivedMessage {
    const uint8_t *message; /* a NUL follows that size does not count */
    size_t size;
    const char *sender_tag; /* base58; empty if the message cannot be answered */
} ReceivedMessage;

void init_logging(void);
int init_ephemeral(void);                                     /* 0, -1 */
int get_self_address(void (*callback)(const char *));         /* 0, -3 */
int send_message(const char *recipient, const char *message); /* 0, -4; -7 and -8 for NULL */
int reply(const char *sender_tag, const char *message);       /* 0, -5; -7 and -8 for NULL */
int listen_for_incoming(void (*callback)(ReceivedMessage));   /* 0, -6; waits for one message */

#ifdef __cplusplus
}
#endif
#endif
