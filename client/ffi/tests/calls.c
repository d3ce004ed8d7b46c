/* Both headers at work. languages.rs compiles this and gives it its networks. */
#include <nym.h>
#include <nym_cpp_ffi.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HOLDS(condition) ((condition) ? (void)0 : fail(__LINE__, #condition))
#define OK(call) HOLDS((call) == NYM_OK)

enum { PATIENCE_MS = 120000, MESSAGES = 30 };

static void fail(int line, const char *condition) {
    fprintf(stderr, "line %d: %s\nlast error: %s\n", line, condition, nym_last_error());
    exit(1);
}

static NymClient connect_by_file(char address[static 135]) {
    char options[1000];
    NymClient client;
    NymText text;
    snprintf(options, sizeof options, "{\"envFile\": \"%s\", \"noCover\": true}", getenv("ENV_FILE"));
    OK(nym_client_connect(options, &client));
    OK(nym_client_address(client, &text));
    strcpy(address, (char *)text.data);
    nym_free(&text);
    nym_free(&text);
    return client;
}

static void bad_input_is_an_error(NymClient client, const char *address) {
    const uint8_t zeros[16] = {0};
    const char *options[] = {NULL, "", "\xff", "{\"network\": \"moon\"}", "{\"envFile\": \"/none\"}", "{\"foldr\": 1}"};
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        NymClient none = 7;
        HOLDS(nym_client_connect(options[i], &none) == NYM_BAD_ARGUMENT && none == 0);
    }
    HOLDS(strstr(nym_last_error(), "foldr"));
    HOLDS(nym_client_address(client, NULL) == NYM_BAD_ARGUMENT);
    HOLDS(nym_client_send(client, "no.body@home", zeros, 1, 0) == NYM_BAD_ARGUMENT);
    HOLDS(nym_client_send(client, address, NULL, 1, 0) == NYM_BAD_ARGUMENT);
    HOLDS(nym_client_send(client, address, zeros, SIZE_MAX, 0) == NYM_BAD_ARGUMENT);
    HOLDS(nym_client_send(client, address, zeros, 1, UINT32_MAX) == NYM_BAD_ARGUMENT);
    HOLDS(nym_client_reply(client, zeros, 15, zeros, 1) == NYM_BAD_ARGUMENT);
    HOLDS(nym_client_reply(client, zeros, 16, zeros, 1) == NYM_FAILED);
    HOLDS(nym_client_close(0) == NYM_CLOSED && nym_stream_close(client) == NYM_CLOSED);
    nym_free(NULL);
}

static void no_message_is_lost(NymClient alice, NymClient bob, const char *bobs) {
    NymBytes message, sender;
    int seen[MESSAGES] = {0};
    HOLDS(nym_client_receive(bob, 0, &message, &sender) == NYM_TIMEOUT);
    for (uint8_t i = 0; i < MESSAGES; i++) OK(nym_client_send(alice, bobs, &i, 1, i == 0 ? 10 : 0));
    for (int i = 0, status; i < MESSAGES; i++) {
        /* Short waits, so that some end just as a message comes. */
        while ((status = nym_client_receive(bob, 1, &message, &sender)) == NYM_TIMEOUT) {}
        HOLDS(status == NYM_OK && message.size == 1 && !seen[message.data[0]]++);
        HOLDS(sender.size == (message.data[0] == 0 ? 16 : 0));
        if (sender.size) OK(nym_client_reply(bob, sender.data, sender.size, (const uint8_t *)"a\0b", 3));
        nym_free(&message);
        nym_free(&sender);
    }
    OK(nym_client_receive(alice, PATIENCE_MS, &message, &sender));
    HOLDS(message.size == 3 && !memcmp(message.data, "a\0b", 4));
    nym_free(&message);
    nym_free(&sender);
}

static void a_stream_has_an_end(NymClient alice, NymClient bob, const char *bobs) {
    NymStream opened, accepted;
    NymBytes bytes;
    OK(nym_client_listen(bob));
    OK(nym_client_open_stream(alice, bobs, &opened));
    OK(nym_stream_write(opened, (const uint8_t *)"ping", 4));
    OK(nym_stream_finish(opened));
    OK(nym_client_accept(bob, PATIENCE_MS, &accepted));
    OK(nym_stream_read(accepted, PATIENCE_MS, &bytes));
    HOLDS(!strcmp((char *)bytes.data, "ping"));
    nym_free(&bytes);
    OK(nym_stream_read(accepted, PATIENCE_MS, &bytes));
    HOLDS(bytes.size == 0);
    nym_free(&bytes);
    OK(nym_stream_close(opened));
    OK(nym_stream_close(accepted));
}

static void *wait_until_closed(void *client) {
    NymStream stream;
    HOLDS(nym_client_accept(*(NymClient *)client, NYM_FOREVER, &stream) == NYM_CLOSED);
    return NULL;
}

static char own_address[135], last_message[100], last_tag[23];

static void keep_address(const char *address) { strcpy(own_address, address); }

static void keep_message(ReceivedMessage received) {
    strcpy(last_message, (const char *)received.message);
    strcpy(last_tag, received.sender_tag);
    HOLDS(strlen(last_message) == received.size);
}

static void the_published_calls_work(const char *in_other_network) {
    init_logging();
    HOLDS(get_self_address(keep_address) == -3 && listen_for_incoming(keep_message) == -6);
    OK(init_ephemeral());
    HOLDS(init_ephemeral() == -1 && get_self_address(NULL) == -3 && listen_for_incoming(NULL) == -6);
    OK(get_self_address(keep_address));
    HOLDS(send_message(NULL, "") == -7 && send_message(own_address, NULL) == -8);
    HOLDS(send_message("\xff", "") == -4 && send_message(in_other_network, "") == -4 && reply("0", "") == -5);
    OK(send_message(own_address, "hello"));
    OK(listen_for_incoming(keep_message));
    HOLDS(!strcmp(last_message, "hello"));
    OK(reply(last_tag, "who is there?"));
    OK(listen_for_incoming(keep_message));
    HOLDS(!strcmp(last_message, "who is there?") && !*last_tag);
}

int main(void) {
    char alices[135], bobs[135];
    NymClient alice = connect_by_file(alices), bob = connect_by_file(bobs);
    bad_input_is_an_error(alice, bobs);
    no_message_is_lost(alice, bob, bobs);
    a_stream_has_an_end(alice, bob, bobs);

    pthread_t waiter;
    OK(pthread_create(&waiter, NULL, wait_until_closed, &bob));
    the_published_calls_work(alices);
    OK(nym_client_close(bob));
    OK(pthread_join(waiter, NULL));

    NymStream unfinished;
    NymBytes bytes;
    OK(nym_client_open_stream(alice, bobs, &unfinished));
    OK(nym_client_close(alice));
    HOLDS(nym_stream_read(unfinished, PATIENCE_MS, &bytes) == NYM_FAILED);
    HOLDS(nym_client_close(alice) == NYM_CLOSED);
}
