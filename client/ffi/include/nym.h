/* A client of the Nym mixnet. Link with -lnym_ffi.
 *
 * Calls block, and any thread may make any of them at any time. They return NYM_OK or another status, which nym_last_error
 * explains. Pointers to results must not be NULL; results are zero after a failure. Texts are UTF-8 and end with NUL.
 * What is passed in is copied. A timeout_ms of 0 only looks, and NYM_FOREVER waits until the handle is closed.
 *
 * Swift and Kotlin are generated from this file (generate.py).
 */
#ifndef NYM_H
#define NYM_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define NYM_OK 0
#define NYM_BAD_ARGUMENT 1 /* NULL, not UTF-8, no address, an unknown option */
#define NYM_CLOSED 2       /* the handle is closed or is none, or the client has lost its gateway for good */
#define NYM_TIMEOUT 3      /* nothing has come in time, and nothing is lost */
#define NYM_FAILED 4       /* the network, the other side, a file */

#define NYM_FOREVER (-1)

/* Handles are numbers that are never 0 and never given out twice. */
typedef uint64_t NymClient;
typedef uint64_t NymStream;
typedef uint64_t NymProxy;

/* A result that the caller gives back to nym_free. A NUL follows that size does not count. */
typedef struct NymBytes {
    uint8_t *data;
    size_t size;
} NymBytes;
typedef NymBytes NymText;

/* Frees a result and sets it to zero, so that a second call does nothing. */
void nym_free(NymBytes *bytes);

/* Why the last failure of this thread has happened. Valid until the thread's next call; never NULL. */
const char *nym_last_error(void);

/* Logs to standard error, as much as RUST_LOG says. */
void nym_start_log(void);

/* Connects a client. The options are an object of JSON, in which every member may be left out:
 *   "envFile"      the network's env file; or
 *   "network"      "mainnet" or "sandbox". With neither, the environment of the process has to name a network.
 *   "folder"       keeps the keys, so that the address lasts
 *   "gateway"      its identity in base58
 *   "ticketStore"  a file of ticketbooks to pay the gateway with
 *   "noCover"      true: faster, and whoever watches the connection sees when something is sent
 *   "allowRelated" true: an exit may share the gateway's operator or subnet; for test networks */
int32_t nym_client_connect(const char *options, NymClient *client);

/* Where others reach this client. */
int32_t nym_client_address(NymClient client, NymText *address);

/* Queues a message for an address or a registered name. Ten reply blocks are usual; with none it cannot be answered. */
int32_t nym_client_send(NymClient client, const char *recipient, const uint8_t *message, size_t message_size,
                        uint32_t reply_blocks);

/* Queues an answer to the sender of a message. */
int32_t nym_client_reply(NymClient client, const uint8_t *sender, size_t sender_size, const uint8_t *message,
                         size_t message_size);

/* The next message. Its sender is 16 bytes to answer to, or empty if it cannot be answered. */
int32_t nym_client_receive(NymClient client, int64_t timeout_ms, NymBytes *message, NymBytes *sender);

/* Opens a stream to a client that listens. From then on this client has streams only, and no messages. */
int32_t nym_client_open_stream(NymClient client, const char *recipient, NymStream *stream);

/* Lets others open streams. From then on this client has streams only, and no messages. */
int32_t nym_client_listen(NymClient client);

/* The next stream that somebody has opened to a client that listens. */
int32_t nym_client_accept(NymClient client, int64_t timeout_ms, NymStream *stream);

/* Ends the client and the calls that wait for it. What was sent has some seconds to arrive. */
int32_t nym_client_close(NymClient client);

/* The next bytes of the stream; none once the other side has finished. Every other end is an error, also silence. */
int32_t nym_stream_read(NymStream stream, int64_t timeout_ms, NymBytes *bytes);

/* Writes all bytes. Waits while the other side does not read. */
int32_t nym_stream_write(NymStream stream, const uint8_t *bytes, size_t bytes_size);

/* Tells the other side that nothing more is written. Reading goes on. */
int32_t nym_stream_finish(NymStream stream);

/* Ends the stream and the calls that wait for it. Every stream has to be closed, also after its client. */
int32_t nym_stream_close(NymStream stream);

/* Carries TCP connections to `listen` (host:port) to a proxy server, each by a new client, of which `reserve` are kept
 * ready. The options are those of a client, without "folder". */
int32_t nym_proxy_start_client(const char *options, const char *server, const char *listen,
                               uint32_t close_timeout_seconds, uint32_t reserve, NymProxy *proxy);

/* Connects what proxy clients bring to `upstream` (host:port). The options are those of a client. */
int32_t nym_proxy_start_server(const char *options, const char *upstream, NymProxy *proxy);

/* The host and port of a proxy client; the address in the mixnet of a proxy server. */
int32_t nym_proxy_address(NymProxy proxy, NymText *address);

/* Waits until the proxy fails or is closed, which the status tells. */
int32_t nym_proxy_join(NymProxy proxy);

/* Ends the proxy and its connections. */
int32_t nym_proxy_close(NymProxy proxy);

#ifdef __cplusplus
}
#endif
#endif
