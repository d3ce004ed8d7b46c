package nym

// #include <nym.h>
import "C"

import (
	"math"
	"time"
)

// Proxy is one end of a TCP proxy. It runs until it is closed.
type Proxy struct {
	handle  C.NymProxy
	address string
}

// StartProxyClient carries TCP connections to listen (host:port) to a proxy server, each by a new client, of which reserve
// are kept ready.
func StartProxyClient(options Options, server, listen string, closeTimeout time.Duration, reserve uint8) (*Proxy, error) {
	seconds := C.uint32_t(min(max(closeTimeout/time.Second, 0), math.MaxUint32))
	return startProxy(func(handle *C.NymProxy) C.int32_t {
		return C.nym_proxy_start_client(options.json(), text(server), text(listen), seconds, C.uint32_t(reserve), handle)
	})
}

// StartProxyServer connects what proxy clients bring to upstream (host:port).
func StartProxyServer(options Options, upstream string) (*Proxy, error) {
	return startProxy(func(handle *C.NymProxy) C.int32_t {
		return C.nym_proxy_start_server(options.json(), text(upstream), handle)
	})
}

// Address is the host and port of a proxy client, and the address in the mixnet of a proxy server.
func (p *Proxy) Address() string { return p.address }

// Wait returns why the proxy has ended: ErrClosed after Close.
func (p *Proxy) Wait() error {
	return call(func() C.int32_t { return C.nym_proxy_join(p.handle) })
}

// Close ends the proxy and its connections.
func (p *Proxy) Close() error {
	return call(func() C.int32_t { return C.nym_proxy_close(p.handle) })
}

func startProxy(function func(*C.NymProxy) C.int32_t) (*Proxy, error) {
	var handle C.NymProxy
	if err := call(func() C.int32_t { return function(&handle) }); err != nil {
		return nil, err
	}
	var address C.NymBytes
	err := call(func() C.int32_t { return C.nym_proxy_address(handle, &address) })
	return &Proxy{handle, string(take(&address))}, err
}
