package server

import (
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/gateway"
)

// followPatience is how many seconds a request may wait for its service.
const followPatience = 15

// followBlock lets requests wait through a fail-over. Each gets a new connection: one that was kept
// to a machine that has died would take the request and never answer.
const followBlock = `	reverse_proxy {
		dynamic honeyant %s %s
		lb_try_duration %ds%s
		transport http {
			keepalive off
		}
	}
`

// followed splits the flag --follow.
func (s Source) followed() (dir, port string) {
	if i := strings.LastIndex(s.Follow, ":"); i >= 0 {
		return s.Follow[:i], s.Follow[i+1:]
	}
	return s.Follow, ""
}

func (s Source) validateFollow() error {
	if s.Follow == "" {
		return nil
	}
	dir, port := s.followed()
	if err := gateway.CheckFollow(dir, port); err != nil {
		return fmt.Errorf("--follow: %w; write the service's directory and port, such as /srv/colony/app:8080", err)
	}
	return directory("--follow", dir)
}

func (s Source) follow() string {
	dir, port := s.followed()
	once := ""
	if s.Deadline != 0 && s.Deadline <= followPatience { // or a GET that is too slow would be sent again
		once = "\n\t\tlb_retry_match method NONE"
	}
	return fmt.Sprintf(followBlock, quote(dir), port, followPatience, once)
}
