#!/bin/sh
# Makes the pictures that Go cannot encode, with Debian's libjpeg-turbo-progs and webp. Their size
# is no multiple of a block's. Their quarters are those of quarters in pictures_test.go, with noise.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
python3 - >"$work/in.ppm" <<'END'
import random, sys
random.seed(1)
colours = [(200, 30, 30), (30, 200, 30), (30, 30, 200), (220, 220, 220)]
pixels = (c + random.randint(-25, 25) for y in range(83) for x in range(101) for c in colours[(x > 50) + 2 * (y > 41)])
sys.stdout.buffer.write(b"P6\n101 83\n255\n" + bytes(pixels))
END
printf '0;\n1;\n2;\n' >"$work/apart"
printf '0: 0 0 0 2;\n0: 1 63 0 0;\n1: 0 0 0 0;\n0: 0 0 2 1;\n0: 0 0 1 0;\n2: 0 0 0 0;\n1: 1 63 0 0;\n2: 1 63 0 0;\n' >"$work/late"
jpeg() {
	name=$1
	shift
	cjpeg "$@" "$work/in.ppm" >"$name.jpg"
}
jpeg 444 -sample 1x1 -quality 90 -optimize
jpeg 422-restarts -sample 2x1 -restart 3B
jpeg apart -scans "$work/apart"
jpeg progressive -progressive
jpeg progressive-late -scans "$work/late"
jpeg rgb -rgb -quality 50
# Package image/jpeg cannot read these two.
cjpeg -sample 1x3 "$work/in.ppm" >1x3.jpeg
cjpeg -progressive -restart 5B "$work/in.ppm" >progressive-restarts.jpeg
cwebp -quiet "$work/in.ppm" -o lossy.webp
cwebp -quiet -lossless -resize 8 8 "$work/in.ppm" -o lossless.webp
# These need libvips-tools and ffmpeg. The video lies on its side, and has its index at the end.
vips copy "$work/in.ppm" "photo.heic[Q=60]"
vips copy "$work/in.ppm" "photo.avif[Q=60]"
ffmpeg -v error -i "$work/in.ppm" -vf crop=100:82,scale=out_color_matrix=bt709 -colorspace bt709 -pix_fmt yuv420p "$work/video.mp4"
ffmpeg -v error -y -i "$work/video.mp4" -c copy -metadata:s:v rotate=90 video.mp4
ffmpeg -v error -y -f lavfi -i color=c=orange:s=64x36:r=10:d=1 -vf fade=in:0:5 -pix_fmt yuv420p fading.mp4
ffmpeg -v error -y -f lavfi -i color=c=black:s=64x36:r=10:d=0.5 -pix_fmt yuv420p black.mp4
