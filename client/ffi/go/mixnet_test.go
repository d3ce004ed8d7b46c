// Both packages at work. tests/languages.rs runs this and gives it its networks.
package mixnet_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"nymffi/go-nym/bindings"
	"nymffi/go-nym/nym"
)

var quiet = nym.Options{EnvFile: os.Getenv("ENV_FILE"), NoCover: true}

func TestWaitingEndsWithTheContextOrTheClient(t *testing.T) {
	client := must(nym.Connect(quiet))
	is(t, client.Send(client.Address()+"\x00more", nil, 0), nym.ErrBadArgument)
	ended := make(chan error)
	go func() { _, err := client.Receive(context.Background()); ended <- err }()
	soon, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
	defer cancel()
	_, err := client.Receive(soon)
	is(t, err, context.DeadlineExceeded)
	is(t, client.Close(), nil)
	is(t, <-ended, nym.ErrClosed)
}

func TestAStreamIsEchoed(t *testing.T) {
	client, server := must(nym.Connect(quiet)), must(nym.Connect(quiet))
	defer client.Close()
	defer server.Close()
	is(t, server.Listen(), nil)
	go func() { echo(must(server.Accept(context.Background()))) }()
	isEchoed(t, must(client.OpenStream(server.Address())))
}

func TestAConnectionGoesThroughBothProxies(t *testing.T) {
	upstream := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() { echo(must(upstream.Accept()).(*net.TCPConn)) }()
	is(t, bindings.RunProxyServer(), bindings.ErrGoWrapErrorServerRunError)
	is(t, bindings.NewProxyServer(upstream.Addr().String(), os.Getenv("FOLDER"), &quiet.EnvFile, nil), nil)
	is(t, bindings.NewProxyClientDefault("no.body@home", nil), bindings.ErrGoWrapErrorProxyInitError)
	proxy := must(nym.StartProxyClient(quiet, must(bindings.ProxyServerAddress()), "127.0.0.1:0", time.Minute, 0))
	isEchoed(t, must(net.Dial("tcp", proxy.Address())).(*net.TCPConn))
	is(t, proxy.Close(), nil)
	is(t, proxy.Wait(), nym.ErrClosed)
}

func TestThePublishedCallsWork(t *testing.T) {
	is(t, bindings.InitEphemeral(), nil)
	is(t, bindings.InitEphemeral(), bindings.ErrGoWrapErrorClientInitError)
	is(t, bindings.SendMessage("no.body@home", ""), bindings.ErrGoWrapErrorSendMsgError)
	is(t, bindings.Reply(nil, ""), bindings.ErrGoWrapErrorReplyError)
	is(t, bindings.SendMessage(must(bindings.GetSelfAddress()), "hello"), nil)
	question := must(bindings.ListenForIncoming())
	is(t, bindings.Reply(question.Sender, question.Message+"\x00\xff"), nil)
	if answer := must(bindings.ListenForIncoming()); answer.Message != "hello\x00\xff" || answer.Sender != nil {
		t.Fatalf("%q", answer)
	}
}

type connection interface {
	io.ReadWriteCloser
	CloseWrite() error
}

func echo(c connection) {
	defer c.Close()
	must(io.Copy(c, c))
	c.CloseWrite()
}

func isEchoed(t *testing.T, c connection) {
	defer c.Close()
	sent := bytes.Repeat([]byte("0123456"), 10_000)
	go func() { must(c.Write(sent)); c.CloseWrite() }()
	if back := must(io.ReadAll(c)); !bytes.Equal(back, sent) {
		t.Fatalf("%d other bytes are back", len(back))
	}
}

func is(t *testing.T, got, wanted error) {
	t.Helper()
	if !errors.Is(got, wanted) {
		t.Fatalf("%v instead of %v", got, wanted)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
