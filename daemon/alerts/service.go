package alerts

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// How much text the services take in one message. Beyond it ntfy makes a file of it, or refuses;
// Discord refuses; the others cut it off.
const (
	mostNtfy    = 4000 // bytes, of 4,096
	mostContent = 2000 // characters: Discord
	mostCard    = 20_000
	mostText    = 30_000 // of Slack's 40,000
)

// service tells to which of those that want something special a webhook belongs, by its host.
func service(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	host := strings.ToLower(u.Hostname())
	for name, ends := range map[string][]string{
		"discord": {"discord.com", "discordapp.com"}, "slack": {"hooks.slack.com"},
		"teams": {"logic.azure.com", "powerplatform.com", "webhook.office.com", "outlook.office.com"},
	} {
		if slices.ContainsFunc(ends, func(end string) bool { return host == end || strings.HasSuffix(host, "."+end) }) {
			return name
		}
	}
	return ""
}

// fits reports whether a text can go out as one message.
func fits(way, address, text string) bool {
	switch {
	case way == "ntfy":
		return len(text) <= mostNtfy
	case way == "webhook" && service(address) == "discord":
		return utf8.RuneCountInString(escapeMarkdown(text)) <= mostContent
	case way == "webhook" && service(address) == "teams":
		return len(text)+blockBytes*strings.Count(text, "\n") <= mostCard
	case way == "webhook":
		return len(text) <= mostText
	}
	return true
}

// firstPart returns how many messages of a list go out as one: as many as fit, and one at least.
func firstPart(way, address string, list []Message) int {
	n := 1
	for n < len(list) && fits(way, address, textOf(list[:n+1], false)) {
		n++
	}
	return n
}

// clip shortens a text that does not fit even alone.
func clip(way, address, text string) string {
	for r := []rune(text); !fits(way, address, text); {
		r = r[:len(r)*9/10]
		text = string(r) + " ..."
	}
	return text
}

// Body is what a webhook gets. Slack and Mattermost show text, Discord shows content.
type Body struct {
	Text    string    `json:"text"`
	Content string    `json:"content"`
	Alerts  []Message `json:"alerts"`
}

// bodyFor returns what the service at an address shows.
func bodyFor(address string, list []Message) ([]byte, error) {
	text := clip("webhook", address, textOf(list, false))
	switch service(address) {
	case "teams": // its workflows show cards only
		card := map[string]any{"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.4",
			"body": plainBlocks(text)}
		return json.Marshal(map[string]any{"type": "message", "attachments": []any{map[string]any{"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": nil, "content": card}}})
	case "discord":
		nobody := map[string][]string{"parse": {}}
		return json.Marshal(map[string]any{"content": escapeMarkdown(text), "allowed_mentions": nobody})
	case "slack": // < and > would begin links and mentions
		return json.Marshal(map[string]string{"text": strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)})
	}
	b := Body{Text: text, Content: text, Alerts: list}
	if r := []rune(text); len(r) > mostContent {
		b.Content = string(r[:mostContent-4]) + " ..."
	}
	return json.Marshal(b)
}

// escapeMarkdown keeps a file's name from becoming a link, or from hiding the text around it.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune("\\`*_~|[]<>#", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// blockBytes is the JSON around one line of a card.
const blockBytes = 70

// plainBlocks returns a text for a card. Unlike a TextBlock, a RichTextBlock takes no Markdown.
func plainBlocks(text string) (blocks []any) {
	for line := range strings.SplitSeq(text, "\n") {
		if line != "" {
			run := map[string]string{"type": "TextRun", "text": line}
			blocks = append(blocks, map[string]any{"type": "RichTextBlock", "inlines": []any{run}})
		}
	}
	return blocks
}
