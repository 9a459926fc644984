/// Declares an enum whose variants have one name in both files and messages, with `Display`, `FromStr`, serde and `ALL`.
#[macro_export]
macro_rules! string_enum {
    (
        $(#[$doc:meta])*
        pub enum $name:ident {
            $($(#[$variant_doc:meta])* $variant:ident = $text:literal,)+
        }
    ) => {
        $(#[$doc])*
        #[derive(
            Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
            schemars::JsonSchema,
        )]
        pub enum $name {
            $($(#[$variant_doc])* #[serde(rename = $text)] $variant,)+
        }

        impl $name {
            /// All variants, in the order used in files and tables.
            pub const ALL: [$name; [$($text),+].len()] = [$($name::$variant),+];

            /// The name that is written in files.
            pub fn as_str(self) -> &'static str {
                match self {
                    $($name::$variant => $text,)+
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl std::str::FromStr for $name {
            type Err = String;
            fn from_str(text: &str) -> Result<Self, String> {
                Self::ALL.into_iter().find(|variant| variant.as_str() == text).ok_or_else(|| {
                    let all = Self::ALL.map(|variant| variant.as_str()).join(", ");
                    format!("`{text}` is not one of {all}")
                })
            }
        }
    };
}
