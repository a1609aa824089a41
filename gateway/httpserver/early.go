package httpserver

import (
	"io"
	"net/http"
	"time"

	"github.com/honeyant/honeyant/internal/inflight"
)

// hearing is how long a client that still uploads is read from after an early answer over HTTP/2
// and 3. Without it the stream is reset in the same breath as it ends, and clients that are sending
// just then, curl among them, lose the answer.
const hearing = 500 * time.Millisecond

// refused is for an answer that came before the request's body was read.
func (x *exchange) refused() {
	switch {
	case !x.multi && x.conn != nil:
		x.conn.Unheard()
	case x.multi && x.writer.status >= http.StatusMultipleChoices && !inflight.IsStream(x.writer.Header().Get("Content-Type")):
		Hear(x.writer.ResponseWriter, x.body.ReadCloser)
	}
}

// Hear sends an answer that is written, and reads on until the client of a stream that still
// uploads has heard it.
func Hear(w http.ResponseWriter, body io.Reader) {
	control := http.NewResponseController(w)
	if control.Flush() == nil && control.SetReadDeadline(time.Now().Add(hearing)) == nil {
		io.Copy(io.Discard, body) // it ends with an error, unless the client is done
	}
}
