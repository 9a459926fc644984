/// Generates `TargetSpec` from the list of all systems. A system that is implemented in code names its durability
/// field, if any, in braces. A described system names its settings type and its file in `shipped/`.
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

            /// Returns the implementation of the system.
            pub fn target(&self) -> &dyn Target {
                match self {
                    $(TargetSpec::$Coded(target) => target,)*
                    $(TargetSpec::$Described(settings) => self.shipped().expect("it is described").target(settings),)*
                    TargetSpec::Command(target) => target.as_ref(),
                }
            }

            /// Returns the system's embedded YAML description, if it has one.
            pub fn shipped(&self) -> Option<&'static Shipped> {
                match self {
                    $(TargetSpec::$Described(_) => {
                        static SHIPPED: Shipped = Shipped::new(include_str!(concat!("systems/shipped/", $file)));
                        Some(&SHIPPED)
                    })*
                    $(TargetSpec::$Coded(_))|* | TargetSpec::Command(_) => None,
                }
            }

            /// Sets the durability of acknowledged writes, if the system has such a setting.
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
