//! Renders a scene as a PNG at print resolution.

use png::{BitDepth, ColorType, Compression, Encoder, EncodingError, PixelDimensions, Unit};
use tiny_skia::{
    Color, FillRule, LineJoin, Paint, Path, PathBuilder, Pixmap, StrokeDash, Transform,
};

use crate::error::PlotError;
use crate::font;
use crate::scene::{Item, Point, Scene, Stroke, ThemeColor};

/// The scale from CSS pixels, at 96 per inch, to 300 dpi.
const SCALE: f32 = 300.0 / 96.0;
const PER_METRE: u32 = 11_811;

/// Renders the scene as a PNG file. `name` identifies the figure in errors.
pub(crate) fn render(scene: &Scene, name: &str) -> Result<Vec<u8>, PlotError> {
    let (width, height) = (
        (scene.width as f32 * SCALE).ceil() as u32,
        (scene.height as f32 * SCALE).ceil() as u32,
    );
    let too_large = || PlotError::TooLarge {
        name: name.to_owned(),
        width,
        height,
    };
    let mut pixels = Pixmap::new(width, height).ok_or_else(too_large)?;
    pixels.fill(Color::WHITE);
    for item in &scene.items {
        draw(&mut pixels, item);
    }
    encode(&pixels).map_err(|_| too_large())
}

/// Encodes the image with its physical size. There is no alpha channel, because the background is opaque.
fn encode(pixels: &Pixmap) -> Result<Vec<u8>, EncodingError> {
    let mut file = Vec::new();
    let mut encoder = Encoder::new(&mut file, pixels.width(), pixels.height());
    encoder.set_color(ColorType::Rgb);
    encoder.set_depth(BitDepth::Eight);
    encoder.set_compression(Compression::Fastest);
    encoder.set_pixel_dims(Some(PixelDimensions {
        xppu: PER_METRE,
        yppu: PER_METRE,
        unit: Unit::Meter,
    }));
    let colours = without_alpha(pixels.data().as_chunks().0);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(colours.as_flattened())?;
    writer.finish()?;
    Ok(file)
}

/// An unoptimised build makes several calls for each step of an iterator, which is too slow for millions of pixels.
fn without_alpha(pixels: &[[u8; 4]]) -> Box<[[u8; 3]]> {
    let mut colours = vec![[0; 3]; pixels.len()].into_boxed_slice();
    let mut index = 0;
    while index < pixels.len() {
        let pixel = &pixels[index];
        colours[index] = [pixel[0], pixel[1], pixel[2]];
        index += 1;
    }
    colours
}

fn draw(pixels: &mut Pixmap, item: &Item) {
    match item {
        Item::Line { points, stroke } => line(pixels, points, *stroke),
        Item::Area {
            points,
            color,
            opacity,
            edge,
            ..
        } => {
            fill(pixels, polygon(points), *color, *opacity);
            if let Some(edge) = edge {
                let around: Vec<Point> = points.iter().chain(points.first()).copied().collect();
                line(pixels, &around, *edge);
            }
        }
        Item::Text { at, text, style } => {
            fill(pixels, font::outline(text, *at, *style), style.color, 1.0);
        }
    }
}

fn paint(color: ThemeColor, opacity: f64) -> Paint<'static> {
    let [red, green, blue] = color.rgb();
    let mut paint = Paint::default();
    paint.set_color_rgba8(red, green, blue, (opacity.clamp(0.0, 1.0) * 255.0) as u8);
    paint.anti_alias = true;
    paint
}

fn fill(pixels: &mut Pixmap, path: Option<Path>, color: ThemeColor, opacity: f64) {
    if let Some(path) = path {
        let scale = Transform::from_scale(SCALE, SCALE);
        pixels.fill_path(
            &path,
            &paint(color, opacity),
            FillRule::Winding,
            scale,
            None,
        );
    }
}

fn line(pixels: &mut Pixmap, points: &[Point], stroke: Stroke) {
    let Some(path) = open(points) else { return };
    let style = tiny_skia::Stroke {
        width: stroke.width as f32,
        line_join: LineJoin::Round,
        dash: stroke
            .dash
            .pattern()
            .and_then(|pattern| StrokeDash::new(pattern.map(|part| part as f32).to_vec(), 0.0)),
        ..tiny_skia::Stroke::default()
    };
    let scale = Transform::from_scale(SCALE, SCALE);
    pixels.stroke_path(&path, &paint(stroke.color, 1.0), &style, scale, None);
}

fn open(points: &[Point]) -> Option<Path> {
    let mut path = PathBuilder::new();
    for (index, Point(x, y)) in points.iter().enumerate() {
        let (x, y) = (*x as f32, *y as f32);
        if index == 0 {
            path.move_to(x, y);
        } else {
            path.line_to(x, y);
        }
    }
    path.finish()
}

fn polygon(points: &[Point]) -> Option<Path> {
    let mut path = PathBuilder::new();
    path.push_path(&open(points)?);
    path.close();
    path.finish()
}
