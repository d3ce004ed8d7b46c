package nym

// #include <nym.h>
import "C"

import "context"

// UsualReplyBlocks are enough to begin any answer: the other side asks for more.
const UsualReplyBlocks = 10

// Client sends and receives messages, or has streams.
type Client struct {
	handle  C.NymClient
	address string
}

// Message is what a client has received.
type Message struct {
	Data   []byte
	Sender []byte // for Reply; nil if the message cannot be answered
}

// Connect returns a client that has to be closed.
func Connect(options Options) (*Client, error) {
	var handle C.NymClient
	if err := call(func() C.int32_t { return C.nym_client_connect(options.json(), &handle) }); err != nil {
		return nil, err
	}
	var address C.NymBytes
	err := call(func() C.int32_t { return C.nym_client_address(handle, &address) })
	return &Client{handle, string(take(&address))}, err
}

// Address is where others reach this client.
func (c *Client) Address() string { return c.address }

// Send queues a message for an address or a registered name. Without reply blocks it cannot be answered.
func (c *Client) Send(recipient string, data []byte, replyBlocks uint32) error {
	return call(func() C.int32_t {
		return C.nym_client_send(c.handle, text(recipient), start(data), size(data), C.uint32_t(replyBlocks))
	})
}

// Reply queues an answer to the Sender of a message.
func (c *Client) Reply(sender, data []byte) error {
	return call(func() C.int32_t {
		return C.nym_client_reply(c.handle, start(sender), size(sender), start(data), size(data))
	})
}

// Receive waits for the next message. None is lost if the context ends.
func (c *Client) Receive(ctx context.Context) (Message, error) {
	var data, sender C.NymBytes
	err := wait(ctx, func(turn C.int64_t) C.int32_t { return C.nym_client_receive(c.handle, turn, &data, &sender) })
	return Message{take(&data), take(&sender)}, err
}

// OpenStream opens a stream to a client that listens. From then on this client has streams only.
func (c *Client) OpenStream(recipient string) (*Stream, error) {
	var handle C.NymStream
	if err := call(func() C.int32_t { return C.nym_client_open_stream(c.handle, text(recipient), &handle) }); err != nil {
		return nil, err
	}
	return &Stream{handle: handle}, nil
}

// Listen lets others open streams. From then on this client has streams only.
func (c *Client) Listen() error {
	return call(func() C.int32_t { return C.nym_client_listen(c.handle) })
}

// Accept waits for the next stream of a client that listens.
func (c *Client) Accept(ctx context.Context) (*Stream, error) {
	var handle C.NymStream
	if err := wait(ctx, func(turn C.int64_t) C.int32_t { return C.nym_client_accept(c.handle, turn, &handle) }); err != nil {
		return nil, err
	}
	return &Stream{handle: handle}, nil
}

// Close ends the client and the calls that wait for it. What was sent has some seconds to arrive.
func (c *Client) Close() error {
	return call(func() C.int32_t { return C.nym_client_close(c.handle) })
}
