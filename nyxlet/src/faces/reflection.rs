//! gRPC's server reflection: the table itself, for clients that have no `.proto` files. Its two versions differ in
//! their names only.

use bytes::Bytes;
use prost::{Message, Oneof};
use prost_reflect::FileDescriptor;

use crate::faces::table::POOL;
use crate::faces::{Code, Status};

/// The methods. Each message of a call gets one [`answer`].
pub(crate) const PATHS: [&str; 2] = [
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
];

/// The `ServerReflectionResponse` to a `ServerReflectionRequest`. That a name is unknown is an answer, too.
///
/// # Errors
/// The request does not decode, or asks nothing.
pub fn answer(request: Bytes) -> Result<Vec<u8>, Status> {
    let request = Request::decode(request).map_err(|error| Code::InvalidArgument.because(error))?;
    let wish = request.wish.as_ref().ok_or_else(|| Code::InvalidArgument.because("the request is empty"))?;
    let unknown =
        || Reply::Error(Failure { code: Code::NotFound as i32, message: "the name is not known here".into() });
    let reply = Some(look_up(wish).unwrap_or_else(unknown));
    Ok(Response { host: request.host.clone(), request: Some(request), reply }.encode_to_vec())
}

fn look_up(wish: &Wish) -> Option<Reply> {
    Some(match wish {
        Wish::File(name) => with_imports(POOL.get_file_by_name(name)?),
        // Of a method, field or value: the file of what holds it.
        Wish::Symbol(name) => with_imports(file_of(name).or_else(|| file_of(name.rsplit_once('.')?.0))?),
        Wish::Extension(Extension { message, number }) => {
            with_imports(POOL.get_message_by_name(message)?.get_extension(*number)?.parent_file())
        }
        Wish::ExtensionsOf(message) => {
            let numbers = POOL.get_message_by_name(message)?.extensions().map(|one| one.number()).collect();
            Reply::Extensions(Extensions { message: message.clone(), numbers })
        }
        Wish::Services(_) => {
            let services = POOL.services().map(|service| Service { name: service.full_name().to_owned() });
            Reply::Services(Services { services: services.collect() })
        }
    })
}

fn file_of(name: &str) -> Option<FileDescriptor> {
    (POOL.get_service_by_name(name).map(|service| service.parent_file()))
        .or_else(|| Some(POOL.get_message_by_name(name)?.parent_file()))
        .or_else(|| Some(POOL.get_enum_by_name(name)?.parent_file()))
        .or_else(|| Some(POOL.get_extension_by_name(name)?.parent_file()))
}

fn with_imports(file: FileDescriptor) -> Reply {
    let (mut files, mut open) = (Vec::new(), vec![file]);
    while let Some(file) = open.pop() {
        if !files.contains(&file) {
            open.extend(file.dependencies());
            files.push(file);
        }
    }
    Reply::Files(Files { files: files.iter().map(FileDescriptor::encode_to_vec).collect() })
}

#[derive(Message)]
struct Request {
    #[prost(string, tag = "1")]
    host: String,
    #[prost(oneof = "Wish", tags = "3, 4, 5, 6, 7")]
    wish: Option<Wish>,
}

#[derive(Oneof)]
enum Wish {
    #[prost(string, tag = "3")]
    File(String),
    #[prost(string, tag = "4")]
    Symbol(String),
    #[prost(message, tag = "5")]
    Extension(Extension),
    #[prost(string, tag = "6")]
    ExtensionsOf(String),
    #[prost(string, tag = "7")]
    Services(String),
}

#[derive(Message)]
struct Extension {
    #[prost(string, tag = "1")]
    message: String,
    #[prost(uint32, tag = "2")]
    number: u32,
}

#[derive(Message)]
struct Response {
    #[prost(string, tag = "1")]
    host: String,
    #[prost(message, optional, tag = "2")]
    request: Option<Request>,
    #[prost(oneof = "Reply", tags = "4, 5, 6, 7")]
    reply: Option<Reply>,
}

#[derive(Oneof)]
enum Reply {
    #[prost(message, tag = "4")]
    Files(Files),
    #[prost(message, tag = "5")]
    Extensions(Extensions),
    #[prost(message, tag = "6")]
    Services(Services),
    #[prost(message, tag = "7")]
    Error(Failure),
}

#[derive(Message)]
struct Files {
    #[prost(bytes = "vec", repeated, tag = "1")]
    files: Vec<Vec<u8>>,
}

#[derive(Message)]
struct Extensions {
    #[prost(string, tag = "1")]
    message: String,
    #[prost(uint32, repeated, tag = "2")]
    numbers: Vec<u32>,
}

#[derive(Message)]
struct Services {
    #[prost(message, repeated, tag = "1")]
    services: Vec<Service>,
}

#[derive(Message)]
struct Service {
    #[prost(string, tag = "1")]
    name: String,
}

#[derive(Message)]
struct Failure {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
}
