/// Defines `DriverKind` from the list of all drivers. Each driver's doc comment is also its help text.
macro_rules! drivers {
    ($(#[doc = $about:literal] $name:literal $(| $alias:literal)* => $Kind:ident($driver:path),)*) => {
        /// The protocol that is spoken with the target.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
        pub enum DriverKind {
            $(
                #[doc = $about]
                #[serde(rename = $name)]
                $Kind,
            )*
        }

        impl DriverKind {
            /// Every driver.
            pub const ALL: &[DriverKind] = &[$(DriverKind::$Kind),*];

            /// The driver with this name or alias.
            pub fn named(name: &str) -> Option<DriverKind> {
                match name {
                    $($name $(| $alias)* => Some(DriverKind::$Kind),)*
                    _ => None,
                }
            }

            /// Returns the driver's name in files, on command lines and in all output.
            pub fn name(self) -> &'static str {
                self.names()[0]
            }

            /// Returns the driver's name, followed by the aliases that are also accepted.
            pub fn names(self) -> &'static [&'static str] {
                match self {
                    $(DriverKind::$Kind => &[$name $(, $alias)*],)*
                }
            }

            /// Returns a one-line description for users.
            pub fn about(self) -> &'static str {
                match self {
                    $(DriverKind::$Kind => $about.trim_start(),)*
                }
            }

            /// Returns the features that the driver supports.
            pub fn capabilities(self) -> crate::driver::Capabilities {
                self.driver().capabilities()
            }

            pub(crate) fn driver(self) -> &'static dyn crate::driver::Driver {
                match self {
                    $(DriverKind::$Kind => &$driver,)*
                }
            }
        }
    };
}
