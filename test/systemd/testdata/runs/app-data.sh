mkdir -p blog/themes/old blog/uploads
echo '<?php echo "one";' >blog/index.php
touch blog/themes/old/a.css blog/themes/old/b.css blog/uploads/a.jpg blog/uploads/b.jpg
sqlite3 blog/blog.db 'CREATE TABLE posts (title)'
git -C blog init --quiet
echo uploads/ >blog/.gitignore
honeyant deploy ./blog --site blog.example.org --php --include uploads
rm -r blog/themes/old blog/uploads
mkdir blog/themes/dark
touch blog/themes/dark/c.css blog/themes/dark/d.css
echo '<?php echo "two";' >blog/index.php
sqlite3 blog/blog.db "INSERT INTO posts VALUES ('a local test')"
