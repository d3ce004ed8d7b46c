package nym

// #include <nym.h>
import "C"

import (
	"io"
	"sync"
)

// Stream is an io.ReadWriteCloser between two clients.
type Stream struct {
	handle  C.NymStream
	reading sync.Mutex
	unread  []byte
}

// Read waits for bytes, the end of the stream, or Close.
func (s *Stream) Read(buffer []byte) (int, error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	if len(s.unread) == 0 && len(buffer) > 0 {
		var read C.NymBytes
		if err := call(func() C.int32_t { return C.nym_stream_read(s.handle, C.NYM_FOREVER, &read) }); err != nil {
			return 0, err
		}
		if s.unread = take(&read); len(s.unread) == 0 {
			return 0, io.EOF
		}
	}
	count := copy(buffer, s.unread)
	s.unread = s.unread[count:]
	return count, nil
}

// Write waits while the other side does not read.
func (s *Stream) Write(data []byte) (int, error) {
	if err := call(func() C.int32_t { return C.nym_stream_write(s.handle, start(data), size(data)) }); err != nil {
		return 0, err
	}
	return len(data), nil
}

// CloseWrite tells the other side that nothing more is written. Reading goes on.
func (s *Stream) CloseWrite() error {
	return call(func() C.int32_t { return C.nym_stream_finish(s.handle) })
}

// Close ends the stream and the calls that wait for it.
func (s *Stream) Close() error {
	return call(func() C.int32_t { return C.nym_stream_close(s.handle) })
}
