mkdir ledger
cat >ledger/server.py <<'END'
import http.server, os
port = int(os.environ["PORT"])
print("Listening on port", port, flush=True)
http.server.HTTPServer(("127.0.0.1", port), http.server.SimpleHTTPRequestHandler).serve_forever()
END
honeyant service add /srv/colony/postgres --recipe postgres

mkdir market
cat >market/server.py <<'END'
import http.server, os
port = int(os.environ["PORT"])
print("Listening on port", port, flush=True)
http.server.HTTPServer(("127.0.0.1", port), http.server.SimpleHTTPRequestHandler).serve_forever()
END
cat >market/migrate.py <<'END'
import sqlite3
sqlite3.connect("market.db").execute("CREATE TABLE IF NOT EXISTS orders (item)")
print("Created the table orders")
END
