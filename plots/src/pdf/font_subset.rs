use std::collections::BTreeMap;

use miniz_oxide::deflate::compress_to_vec_zlib;
use pdf_writer::types::{CidFontType, FontFlags, SystemInfo, UnicodeCmap};
use pdf_writer::{Filter, Finish, Name, Pdf, Rect, Ref, Str};
use subsetter::GlyphRemapper;
use ttf_parser::GlyphId;

use crate::font::{self, Glyph};

const SYSTEM: SystemInfo<'static> = SystemInfo {
    registry: Str(b"Adobe"),
    ordering: Str(b"Identity"),
    supplement: 0,
};

/// The glyphs that a figure uses, which are the only ones embedded in its PDF file.
#[derive(Default)]
pub(super) struct FontSubset {
    used: GlyphRemapper,
    read_as: BTreeMap<u16, char>,
}

impl FontSubset {
    /// Adds a glyph to the subset, and returns its character code.
    pub(super) fn code(&mut self, glyph: Glyph) -> u16 {
        let code = self.used.remap(glyph.id.0);
        self.read_as.insert(code, glyph.of);
        code
    }

    /// Writes the font as `first` and the objects after it.
    pub(super) fn write(&self, pdf: &mut Pdf, first: Ref) {
        let [letters, descriptor, file, unicode] =
            [1, 2, 3, 4].map(|next| Ref::new(first.get() + next));
        let name = format!("{}+LiberationSans", self.tag());
        let name = Name(name.as_bytes());
        pdf.type0_font(first)
            .base_font(name)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(letters)
            .to_unicode(unicode);

        let mut font = pdf.cid_font(letters);
        font.subtype(CidFontType::Type2)
            .base_font(name)
            .system_info(SYSTEM)
            .font_descriptor(descriptor)
            .cid_to_gid_map_predefined(Name(b"Identity"));
        let widths = self.used.remapped_gids();
        let widths = widths.map(|glyph| (font::glyph_width(GlyphId(glyph)) * 1000.0) as f32);
        font.widths().consecutive(0, widths);
        font.finish();

        let face = font::face();
        let scale = 1000.0 / f32::from(face.units_per_em());
        let measure = |units: i16| f32::from(units) * scale;
        let bounds = face.global_bounding_box();
        pdf.font_descriptor(descriptor)
            .name(name)
            .flags(FontFlags::SYMBOLIC)
            .bbox(Rect::new(
                measure(bounds.x_min),
                measure(bounds.y_min),
                measure(bounds.x_max),
                measure(bounds.y_max),
            ))
            .italic_angle(0.0)
            .ascent(measure(face.ascender()))
            .descent(measure(face.descender()))
            .cap_height(measure(face.capital_height().unwrap_or(face.ascender())))
            .stem_v(95.0)
            .font_file2(file);

        let part = subsetter::subset(font::FILE, 0, &self.used)
            .expect("any part of the embedded font can be taken");
        let packed = compress_to_vec_zlib(&part, 6);
        pdf.stream(file, &packed)
            .filter(Filter::FlateDecode)
            .pair(Name(b"Length1"), part.len() as i32);

        let mut map = UnicodeCmap::new(Name(b"Letters"), SYSTEM);
        for (code, letter) in &self.read_as {
            map.pair(*code, *letter);
        }
        pdf.cmap(unicode, &map.finish());
    }

    /// Returns a six-letter tag that identifies this subset. Programs that merge PDF files assume that fonts with equal
    /// names are equal.
    fn tag(&self) -> String {
        let glyphs: Vec<u8> = self
            .used
            .remapped_gids()
            .flat_map(u16::to_be_bytes)
            .collect();
        let hash = crc32fast::hash(&glyphs);
        let letter = |place| char::from(b'A' + (hash / 26u32.pow(place) % 26) as u8);
        (0..6).map(letter).collect()
    }
}
