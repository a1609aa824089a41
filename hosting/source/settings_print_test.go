package source

import (
	"strings"
	"testing"
)

func TestPrintedSettingsHaveNoSecret(t *testing.T) {
	env := map[string]string{"STRIPE_KEY": "hunter22", "NODE_ENV": "production"}
	for line, isSecret := range map[string]bool{
		"./pay hunter22":                        true,
		"psql postgres://shop:s3cret@db/shop":   true,
		"PGPASSWORD=s3cret psql":                true,
		"./api --api-key s3cret":                true,
		"./api --token=s3cret":                  true,
		"mysql -u shop -ps3cret shop":           true,
		"curl -u anna:s3cret a.test":            true,
		"Authorization: Bearer s3cret":          true,
		"basic_auth { anna $2a$14$abc }":        true,
		"header_up X-Api-Key s3cret":            true,
		"./api --env production":                false,
		`PGPASSWORD="$DB_PASSWORD" psql`:        false,
		"./api --token $TOKEN --tls-key /etc/a": false,
		"psql postgres://shop:${PASSWORD}@db/a": false,
		"php artisan key:generate":              false,
		"mkdir -p tmp && mysql -P3306":          false,
		"Access-Control-Allow-Headers: X-Token": false,
	} {
		text := Section{{Key: "migrate", Values: []string{line}}}.Text(env)
		if strings.Contains(text, line) == isSecret || strings.HasPrefix(text, "# migrate") != isSecret {
			t.Errorf("%s is printed as: %s", line, text)
		}
	}
}
