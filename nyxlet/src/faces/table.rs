//! The descriptors of `proto/`, read at their first use, and what their options say.

use std::sync::LazyLock;

use prost_reflect::{DescriptorPool, DynamicMessage, EnumValueDescriptor, FieldDescriptor, MessageDescriptor, Value};

pub(crate) static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let table = include_bytes!(concat!(env!("OUT_DIR"), "/table.bin"));
    DescriptorPool::decode(table.as_slice()).expect("the build script has compiled it")
});

pub(crate) static METHODS: LazyLock<Vec<Method>> = LazyLock::new(|| {
    let mut methods = Vec::new();
    for service in POOL.services() {
        methods.extend(service.methods().map(|method| Method {
            path: format!("/{}/{}", service.full_name(), method.name()),
            route: option(&method.options(), "faces.route").and_then(Value::as_str).unwrap_or_default().to_owned(),
            request: method.input(),
            response: method.output(),
        }));
    }
    methods
});

pub(crate) struct Method {
    pub(crate) path: String,
    pub(crate) route: String,
    pub(crate) request: MessageDescriptor,
    pub(crate) response: MessageDescriptor,
}

/// `faces.Form`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Plain,
    Decimal,
    Hex,
    Inline,
}

impl Form {
    pub(crate) fn of(field: &FieldDescriptor) -> Self {
        // Few fields have options, and reading them is slow.
        if field.field_descriptor_proto().options.is_none() {
            return Self::Plain;
        }
        match option(&field.options(), "faces.json").and_then(Value::as_enum_number) {
            Some(1) => Self::Decimal,
            Some(2) => Self::Hex,
            Some(3) => Self::Inline,
            _ => Self::Plain,
        }
    }
}

/// The name of an enum's value in JSON.
pub(crate) fn spelling(value: &EnumValueDescriptor) -> String {
    option(&value.options(), "faces.spelled").and_then(Value::as_str).unwrap_or(value.name()).to_owned()
}

/// The message that an `Any` of this URL holds. Protobuf's own types have no members in JSON, and no chain packs them.
pub(crate) fn packed(type_url: &str) -> Option<MessageDescriptor> {
    let message = POOL.get_message_by_name(type_url.rsplit_once('/')?.1)?;
    (message.package_name() != "google.protobuf").then_some(message)
}

fn option<'a>(options: &'a DynamicMessage, name: &str) -> Option<&'a Value> {
    options.extensions().find(|(extension, _)| extension.full_name() == name).map(|(_, value)| value)
}
