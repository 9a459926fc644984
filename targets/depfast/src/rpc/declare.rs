//! The macro that generates a service's trait and its client stub from one declaration.

/// Declares a service: a trait for the node that serves it, and a stub with typed calls for its peers.
///
/// ```
/// use std::rc::Rc;
/// use depfast::rpc::CallError;
/// use depfast::{NodeId, Rpc};
///
/// depfast::service! {
///     /// Does sums for its peers.
///     pub trait Adder, stub AdderStub {
///         /// The sum, unless it is too large.
///         1 => fn add(left: u64, right: u64) -> Option<u64>;
///     }
/// }
///
/// struct Exact;
///
/// impl Adder for Exact {
///     async fn add(&self, _from: NodeId, left: u64, right: u64) -> Option<u64> {
///         left.checked_add(right)
///     }
/// }
///
/// async fn serve_and_ask(rpc: &Rpc) -> Result<Option<u64>, CallError> {
///     Rc::new(Exact).serve(rpc);
///     AdderStub::new(rpc).add(2, 3).call(NodeId(2)).wait("sum").await
/// }
/// ```
///
/// Each method of the stub returns a [`Request`](crate::rpc::Request). The names `new` and `serve` are reserved.
///
/// A call is the method's number and the [`Wire`](crate::wire::Wire) bytes of its arguments, and the answer is those of the
/// result. Either side may therefore be written by hand, with [`Rpc::call`](crate::Rpc::call) or
/// [`Service`](crate::Service).
///
/// Each call is served by a coroutine of its own, which may wait, so calls can overtake each other. A call is dropped, as a
/// network may drop it, if its number is unknown, its arguments cannot be read, or 4096 calls of its sender are being served.
///
/// Two methods cannot have the same number:
///
/// ```compile_fail,E0081
/// depfast::service! {
///     trait Switch, stub SwitchStub {
///         1 => fn on() -> ();
///         1 => fn off() -> ();
///     }
/// }
/// ```
#[macro_export]
macro_rules! service {
    (
        $(#[$attribute:meta])*
        $visibility:vis trait $service:ident, stub $stub:ident {
            $(
                $(#[doc = $doc:expr])*
                $number:literal => fn $method:ident($($argument:ident: $type:ty),* $(,)?) -> $answer:ty;
            )+
        }
    ) => {
        $(#[$attribute])*
        $visibility trait $service: ::std::marker::Sized + 'static {
            $(
                $(#[doc = $doc])*
                fn $method(
                    &self,
                    from: $crate::NodeId,
                    $($argument: $type),*
                ) -> impl ::std::future::Future<Output = $answer>;
            )+

            /// From now on, serves the calls of peers, in place of the node's earlier service.
            fn serve(self: ::std::rc::Rc<Self>, rpc: &$crate::Rpc) {
                $crate::rpc::dispatch::serve(rpc, move |from, number, body| match number {
                    $($number => {
                        $(let $argument = <$type as $crate::wire::Wire>::take(body)?;)*
                        let this = ::std::rc::Rc::clone(&self);
                        let name = concat!(stringify!($service), "::", stringify!($method));
                        body.is_empty().then(|| $crate::rpc::dispatch::Handler::new(name, async move {
                            <Self as $service>::$method(&this, from, $($argument),*).await
                        }))
                    })+
                    _ => ::std::option::Option::None,
                });
            }
        }

        #[doc = concat!("Makes calls to peers that serve [`", stringify!($service), "`].")]
        #[derive(Clone)]
        $visibility struct $stub($crate::Rpc);

        impl $stub {
            /// A stub for the peers of `rpc`.
            $visibility fn new(rpc: &$crate::Rpc) -> Self {
                Self(rpc.clone())
            }

            $(
                $(#[doc = $doc])*
                $visibility fn $method(&self, $($argument: $type),*) -> $crate::rpc::Request<$answer> {
                    $crate::rpc::Request::new(&self.0, $number, |_body| {
                        $($crate::wire::Wire::put(&$argument, _body);)*
                    })
                }
            )+
        }

        // The compiler refuses equal discriminants, and names both methods.
        const _: () = {
            #[allow(dead_code, non_camel_case_types)]
            #[repr(u8)]
            enum Numbers {
                $($method = $number),+
            }
        };
    };
}
