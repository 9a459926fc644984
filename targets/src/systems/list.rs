/// Makes `TargetSpec` from the list of all systems. One with code names in braces the field that sets its durability, if it
/// has one. A described one names its settings and its file in `shipped/`.
macro_rules! targets {
    (
        with_code { $($(#[$about:meta])+ $module:ident::$Coded:ident { $($durability:ident)? },)* }
        described { $($(#[$summary:meta])+ $Described:ident($Settings:ident) = $file:literal,)* }
    ) => {
        $(pub use self::$module::$Coded;)*

        /// A system under test and its settings, as written in the experiment file.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "kebab-case", deny_unknown_fields)]
        pub enum TargetSpec {
            $($(#[$about])+ $Coded($Coded),)*
            $($(#[$summary])+ $Described($Settings),)*
            /// Any system, described here.
            Command(Box<CommandTarget>),
        }

        impl TargetSpec {
            /// Every target that has defaults for all its settings.
            pub fn all() -> Vec<TargetSpec> {
                vec![
                    $(TargetSpec::$Coded($Coded::default()),)*
                    $(TargetSpec::$Described($Settings::default()),)*
                ]
            }

            /// The system itself.
            pub fn target(&self) -> &dyn Target {
                match self {
                    $(TargetSpec::$Coded(target) => target,)*
                    $(TargetSpec::$Described(settings) => self.shipped().expect("it is described").target(settings),)*
                    TargetSpec::Command(target) => target.as_ref(),
                }
            }

            /// Its description, if that is part of the program.
            pub fn shipped(&self) -> Option<&'static Shipped> {
                match self {
                    $(TargetSpec::$Described(_) => {
                        static SHIPPED: Shipped = Shipped::new(include_str!(concat!("systems/shipped/", $file)));
                        Some(&SHIPPED)
                    })*
                    $(TargetSpec::$Coded(_))|* | TargetSpec::Command(_) => None,
                }
            }

            /// The same with acknowledged writes as durable as asked, if it has such a setting.
            #[must_use]
            pub fn with_durability(mut self, durability: Durability) -> TargetSpec {
                $($(if let TargetSpec::$Coded(target) = &mut self {
                    target.$durability = durability;
                })?)*
                self
            }
        }
    };
}
