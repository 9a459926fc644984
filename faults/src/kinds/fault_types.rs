/// Generates [`FaultType`] and the catalog from the names and parameter types of all faults.
macro_rules! fault_types {
    ($($name:literal => $module:ident::$Kind:ident,)*) => {
        $(pub use $module::*;)*

        /// The type of the fault, with its parameters.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub enum FaultType {
            $(
                #[doc = concat!("`", $name, "`.")]
                #[serde(rename = $name)]
                #[schemars(description = sentence($Kind::about().summary))]
                $Kind($Kind),
            )*
        }

        $(
            impl $Kind {
                /// The name in the experiment file.
                pub(crate) const NAME: &'static str = $name;
            }

            impl From<$Kind> for FaultType {
                fn from(parameters: $Kind) -> FaultType {
                    FaultType::$Kind(parameters)
                }
            }
        )*

        impl FaultType {
            /// The name in the experiment file.
            pub fn name(&self) -> &'static str {
                match self {
                    $(FaultType::$Kind(_) => $Kind::NAME,)*
                }
            }

            /// Returns the properties of the fault's type.
            pub fn about(&self) -> FaultInfo {
                match self {
                    $(FaultType::$Kind(_) => $Kind::about(),)*
                }
            }

            pub(crate) fn parameters(&self) -> &dyn FaultKind {
                match self {
                    $(FaultType::$Kind(parameters) => parameters,)*
                }
            }

            /// Rounds computed parameters to the nearest values that can be injected.
            pub(crate) fn possible(self) -> FaultType {
                match self {
                    $(FaultType::$Kind(parameters) => parameters.possible().into(),)*
                }
            }
        }

        /// All types of faults, in the order of the documentation.
        pub fn list() -> &'static [CatalogEntry] {
            // The parameters are read from the schema, which takes long.
            static LIST: LazyLock<Vec<CatalogEntry>> = LazyLock::new(|| {
                vec![$(CatalogEntry {
                    name: $Kind::NAME,
                    parameters: parameters::<$Kind>(),
                    about: $Kind::about(),
                    parameter_for: $Kind::parameter_for,
                }),*]
            });
            &LIST
        }
    };
}
