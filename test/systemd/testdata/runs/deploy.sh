mkdir hello
echo '<h1>Hello</h1>' >hello/index.html
echo 'h1 { color: teal }' >hello/style.css
