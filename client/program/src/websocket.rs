//! Messages of the mixnet over a local websocket (3.6).

mod binary;
mod door;
mod messages;
mod owner;
mod server;
mod text;

use std::net::IpAddr;
use std::path::{PathBuf, absolute};

use clap::Args;
use door::Door;
use nym_program::{Format, stop_signal};
use serde_json::json;
use server::Server;
use tokio::net::TcpListener;

use crate::config::{Config, SocketType};
use crate::error::{Error, Result};
use crate::home::Kind;
use crate::management::Service;
use crate::setup::{Setup, listen};

#[derive(Args)]
pub struct Options {
    /// The port to listen on [default: 1977]
    #[arg(short, long)]
    port: Option<u16>,
    /// The address to listen on; a non-loopback address requires --token-file [default: 127.0.0.1]
    #[arg(long)]
    host: Option<IpAddr>,
    /// Require the access token in this file, which is created if missing [default: accept only your own user ID]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Allow web pages from this origin, such as http://localhost:3000; may be repeated
    #[arg(long, value_name = "ORIGIN")]
    allow_origin: Vec<String>,
    /// Do not listen on a port; the client only sends cover traffic
    #[arg(long, value_name = "BOOL")]
    disable_socket: Option<bool>,
}

impl Service for Options {
    const KIND: Kind = Kind::Websocket;

    fn configure(self, Config { socket, .. }: &mut Config) -> Result<()> {
        socket.listening_port = self.port.unwrap_or(socket.listening_port);
        socket.host = self.host.unwrap_or(socket.host);
        socket.token_file = self.token_file.map(absolute).transpose()?.or(socket.token_file.take());
        if !self.allow_origin.is_empty() {
            socket.allowed_origins = self.allow_origin;
        }
        if let Some(is_disabled) = self.disable_socket {
            socket.socket_type = if is_disabled { SocketType::None } else { SocketType::WebSocket };
        }
        Ok(())
    }

    async fn serve(setup: Setup, output: Format) -> Result<()> {
        let socket = &setup.config.socket;
        let door = Door::new(socket)?;
        let listener = match socket.socket_type {
            SocketType::WebSocket => Some(listen(&socket.host.to_string(), socket.listening_port).await?),
            SocketType::None => None,
        };
        let local = listener.as_ref().map(TcpListener::local_addr).transpose()?;
        let mut client = setup.connect().await?;
        let (stop, address, url) =
            (stop_signal()?, client.nym_address().to_string(), local.map(|at| format!("ws://{at}")));
        output.print(
            format!("address    {address}\nwebsocket  {}", url.as_deref().unwrap_or("none")),
            &json!({"listening": local, "url": url, "address": address}),
        );
        let server = Server::new(&client, setup.address_book(), door);
        tokio::select! {
            () = stop => {}
            () = server.run(&mut client, listener) => return Err(Error::ended()),
        }
        client.disconnect().await;
        Ok(())
    }
}
