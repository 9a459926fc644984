use schemars::JsonSchema;

use crate::kind::FaultInfo;

/// The description of a fault type.
#[derive(Debug, Clone)]
pub struct CatalogEntry {
    /// The name in the experiment file.
    pub name: &'static str,
    /// The parameters that the fault accepts.
    pub parameters: Vec<Parameter>,
    /// The other properties of the fault type.
    pub about: FaultInfo,
    /// Chooses the parameter for an unnamed value, if that choice depends on the value.
    pub(crate) parameter_for: fn(&str) -> Option<&'static str>,
}

/// A parameter of a fault.
#[derive(Debug, Clone)]
pub struct Parameter {
    /// The name in the experiment file.
    pub name: String,
    /// The description from the schema.
    pub description: String,
    /// Whether it may be left out.
    pub optional: bool,
}

/// The fields of a parameter type with their documentation, from its schema, so that the two cannot drift apart.
pub(crate) fn parameters<T: JsonSchema>() -> Vec<Parameter> {
    let schema = schemars::schema_for!(T).to_value();
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let fields = schema["properties"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    let parameter = |(name, field): (String, serde_json::Value)| Parameter {
        description: field["description"].as_str().unwrap_or_default().to_owned(),
        optional: !required.iter().any(|other| *other == name.as_str()),
        name,
    };
    fields.into_iter().map(parameter).collect()
}
