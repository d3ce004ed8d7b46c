//! Handlers with their types erased.
//!
//! Axum compiles its extraction and service code anew for every handler. Through [`Erased`] the extraction is compiled once for
//! each list of arguments, and the rest once.

use std::sync::Arc;

use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use futures::future::BoxFuture;

use crate::service::Roles;

/// As [`utoipa_axum::routes`], for one handler with one to four arguments.
macro_rules! route {
    ($module:ident :: $handler:ident) => {{
        // The handler's OpenAPI description is a generated type beside it.
        use $module::*;
        route!($handler)
    }};
    ($handler:ident) => {{
        use utoipa_axum::routes;
        use $crate::http::handler::{Erased, Respond};
        let $handler = Erased(|request, state| $handler.respond(request, state));
        routes!($handler)
    }};
}
pub(super) use route;

type State = Arc<Roles>;
type Reply = BoxFuture<'static, Response>;

#[derive(Clone, Copy)]
pub(super) struct Erased(pub(super) fn(Request, State) -> Reply);

impl Handler<(), State> for Erased {
    type Future = Reply;

    fn call(self, request: Request, state: State) -> Reply {
        self.0(request, state)
    }
}

pub(super) trait Respond<Arguments> {
    fn respond(self, request: Request, state: State) -> Reply;
}

macro_rules! impl_respond {
    ($extract:ident $(, $value:ident: $Type:ident)*) => {
        impl<F, R, Marker: 'static, $($Type,)* Last> Respond<(Marker, $($Type,)* Last)> for F
        where
            F: Fn($($Type,)* Last) -> R + Copy + Send + Sync + 'static,
            R: Future<Output: IntoResponse> + Send + 'static,
            $($Type: FromRequestParts<State> + Send + 'static,)*
            Last: FromRequest<State, Marker> + Send + 'static,
        {
            fn respond(self, request: Request, state: State) -> Reply {
                $extract::<Marker, $($Type,)* Last>(request, state, Arc::new(move |$($value,)* last| {
                    Box::pin(async move { self($($value,)* last).await.into_response() })
                }))
            }
        }

        fn $extract<Marker: 'static, $($Type,)* Last>(
            request: Request,
            state: State,
            handler: Arc<dyn Fn($($Type,)* Last) -> Reply + Send + Sync>,
        ) -> Reply
        where
            $($Type: FromRequestParts<State> + Send + 'static,)*
            Last: FromRequest<State, Marker> + Send + 'static,
        {
            let handler = move |$($value: $Type,)* last: Last| handler($($value,)* last);
            Handler::<(Marker, $($Type,)* Last), State>::call(handler, request, state)
        }
    };
}

impl_respond!(extract_one);
impl_respond!(extract_two, a: A);
impl_respond!(extract_three, a: A, b: B);
impl_respond!(extract_four, a: A, b: B, c: C);
