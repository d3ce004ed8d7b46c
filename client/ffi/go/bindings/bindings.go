// Package bindings has the calls of the published Go package (docs/protocol/clients-and-exit.md 7), for programs that were
// written for it: one client and one of each proxy in a process. New programs use package nym.
package bindings

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"nymffi/go-nym/nym"
)

// Which call has failed, for errors.Is.
var (
	ErrGoWrapErrorClientInitError    = errors.New("ClientInitError")
	ErrGoWrapErrorSelfAddrError      = errors.New("SelfAddrError")
	ErrGoWrapErrorSendMsgError       = errors.New("SendMsgError")
	ErrGoWrapErrorReplyError         = errors.New("ReplyError")
	ErrGoWrapErrorListenError        = errors.New("ListenError")
	ErrGoWrapErrorProxyInitError     = errors.New("ProxyInitError")
	ErrGoWrapErrorProxyRunError      = errors.New("ProxyRunError")
	ErrGoWrapErrorServerInitError    = errors.New("ServerInitError")
	ErrGoWrapErrorAddressGetterError = errors.New("AddressGetterError")
	ErrGoWrapErrorServerRunError     = errors.New("ServerRunError")
)

// GoWrapError is the type of all failures.
type GoWrapError struct{ cause error }

func (e *GoWrapError) Error() string { return e.cause.Error() }
func (e *GoWrapError) Unwrap() error { return e.cause }

// IncomingMessage is what ListenForIncoming returns. Sender is nil if it cannot be answered.
type IncomingMessage struct {
	Message string
	Sender  []byte
}

var (
	client                   single[nym.Client]
	proxyClient, proxyServer single[nym.Proxy]
)

// InitLogging logs to standard error.
func InitLogging() { nym.StartLog() }

// InitEphemeral connects the client to the network that the environment names.
func InitEphemeral() error {
	return client.create(ErrGoWrapErrorClientInitError, func() (*nym.Client, error) { return nym.Connect(nym.Options{}) })
}

// GetSelfAddress is where others reach the client.
func GetSelfAddress() (address string, err error) {
	err = client.use(ErrGoWrapErrorSelfAddrError, func(c *nym.Client) error { address = c.Address(); return nil })
	return
}

// SendMessage sends a message that can be answered.
func SendMessage(recipient, message string) error {
	return client.use(ErrGoWrapErrorSendMsgError, func(c *nym.Client) error {
		return c.Send(recipient, []byte(message), nym.UsualReplyBlocks)
	})
}

// Reply answers the Sender of a message.
func Reply(recipient []byte, message string) error {
	return client.use(ErrGoWrapErrorReplyError, func(c *nym.Client) error { return c.Reply(recipient, []byte(message)) })
}

// ListenForIncoming waits for the next message.
func ListenForIncoming() (incoming IncomingMessage, err error) {
	err = client.use(ErrGoWrapErrorListenError, func(c *nym.Client) error {
		message, err := c.Receive(context.Background())
		incoming = IncomingMessage{string(message.Data), message.Sender}
		return err
	})
	return
}

// NewProxyClient starts the proxy client. closeTimeout is in seconds, env names an env file.
func NewProxyClient(serverAddress, listenAddress, listenPort string, closeTimeout uint64, env *string, poolSize uint8) error {
	listen, timeout := net.JoinHostPort(listenAddress, listenPort), time.Duration(min(closeTimeout, math.MaxUint32))*time.Second
	return proxyClient.create(ErrGoWrapErrorProxyInitError, func() (*nym.Proxy, error) {
		return nym.StartProxyClient(nym.Options{EnvFile: orEmpty(env)}, serverAddress, listen, timeout, poolSize)
	})
}

// NewProxyClientDefault starts the proxy client on 127.0.0.1:8080.
func NewProxyClientDefault(serverAddress string, env *string) error {
	return NewProxyClient(serverAddress, "127.0.0.1", "8080", 60, env, 2)
}

// RunProxyClient returns when the proxy client fails.
func RunProxyClient() error { return proxyClient.use(ErrGoWrapErrorProxyRunError, (*nym.Proxy).Wait) }

// NewProxyServer starts the proxy server, whose keys are kept in configDir.
func NewProxyServer(upstreamAddress, configDir string, env *string, gateway *string) error {
	options := nym.Options{EnvFile: orEmpty(env), Folder: configDir, Gateway: orEmpty(gateway)}
	return proxyServer.create(ErrGoWrapErrorServerInitError, func() (*nym.Proxy, error) {
		return nym.StartProxyServer(options, upstreamAddress)
	})
}

// ProxyServerAddress is where proxy clients reach the proxy server.
func ProxyServerAddress() (address string, err error) {
	err = proxyServer.use(ErrGoWrapErrorAddressGetterError, func(p *nym.Proxy) error { address = p.Address(); return nil })
	return
}

// RunProxyServer returns when the proxy server fails.
func RunProxyServer() error { return proxyServer.use(ErrGoWrapErrorServerRunError, (*nym.Proxy).Wait) }

// single holds what a process has one of.
type single[T any] struct {
	lock  sync.Mutex
	value *T
}

func (s *single[T]) create(kind error, function func() (*T, error)) (err error) {
	s.lock.Lock()
	defer s.lock.Unlock()
	if s.value != nil {
		return wrap(kind, errors.New("already initialised: use package nym to create more"))
	}
	s.value, err = function()
	return wrap(kind, err)
}

func (s *single[T]) use(kind error, function func(*T) error) error {
	s.lock.Lock()
	value := s.value
	s.lock.Unlock()
	if value == nil {
		return wrap(kind, errors.New("call InitEphemeral, NewProxyClient or NewProxyServer first"))
	}
	return wrap(kind, function(value))
}

func wrap(kind, err error) error {
	if err == nil {
		return nil
	}
	return &GoWrapError{fmt.Errorf("%w: %w", kind, err)}
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
